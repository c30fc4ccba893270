#ifdef __linux__
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>

/// Stands in for the C library's in the whole process. While tasks wait for a thread, Dispatch reads the state of its threads every
/// second, and traps if that says -1, as it does when no descriptor is left. It passes over a number that cannot be read.
__attribute__((weak)) int open(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    int descriptor = openat(AT_FDCWD, path, flags, va_arg(rest, int));
    va_end(rest);
    return descriptor == -1 && flags == O_NONBLOCK && strncmp(path, "/proc/", 6) == 0 ? -2 : descriptor;
}
#endif
