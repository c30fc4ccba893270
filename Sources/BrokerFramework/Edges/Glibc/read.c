#ifdef __linux__
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>

long syscall(long number, ...);

/// Stands in for the C library's in all that is linked with it. SwiftNIO takes EINVAL for a fault of its own, and traps; Linux
/// says it of a connection that has timed out on a blackhole route.
__attribute__((weak, visibility("hidden"))) ssize_t read(int descriptor, void *bytes, size_t count) {
    ssize_t result = syscall(SYS_read, descriptor, bytes, count);
    if (result >= 0 || errno != EINVAL) return result;
    int type;
    errno = getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type}) ? EINVAL : ENETUNREACH;
    return -1;
}
#endif
