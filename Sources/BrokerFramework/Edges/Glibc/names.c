#include <stdlib.h>

#ifdef __GLIBC__
#include <nss.h>
#include <sys/auxv.h>

/// A static executable would load the modules that /etc/nsswitch.conf names, and with them the machine's C library: if that is of
/// another version, the process crashes. These two are built in.
__attribute__((constructor)) static void look_up_hosts_without_modules(void) {
    if (getauxval(AT_BASE) == 0) __nss_configure_lookup("hosts", "files dns");
}
#endif
