// A preloaded library that gives every directory named "share" one limitation of network
// filesystems, chosen by SHARE_LIMITATION.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAX_DESCRIPTORS 1024
#define ORIGINAL(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

static int path_contains(int fd, const char *text) {
    char link[64], path[PATH_MAX] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, text);
}

static int has_limitation(int fd, const char *name) {
    return !strcmp(getenv("SHARE_LIMITATION"), name) && path_contains(fd, "/share/");
}

static int fail(int code) {
    errno = code;
    return -1;
}

int flock(int fd, int operation) {
    if (has_limitation(fd, "no-locks")) return fail(ENOLCK);
    if (!has_limitation(fd, "byte-range-flock")) return ORIGINAL(flock)(fd, operation);
    struct flock whole_file = {.l_type = operation & LOCK_UN ? F_UNLCK : F_WRLCK};
    return fcntl(fd, F_OFD_SETLK, &whole_file);
}

int fcntl64(int fd, int command, ...) {
    va_list arguments;
    va_start(arguments, command);
    void *argument = va_arg(arguments, void *);
    va_end(arguments);
    if (command == F_SETLK && has_limitation(fd, "no-locks")) return fail(ENOLCK);
    return ORIGINAL(fcntl64)(fd, command, argument);
}

int fcntl(int fd, int command, ...) __attribute__((alias("fcntl64")));

int fsync(int fd) {
    struct stat file;
    if (has_limitation(fd, "no-directory-sync") && !fstat(fd, &file) && S_ISDIR(file.st_mode))
        return fail(EINVAL);
    return ORIGINAL(fsync)(fd);
}

int rename(const char *from, const char *to) {
    for (int fd = 0; fd < MAX_DESCRIPTORS; fd++)
        if (has_limitation(fd, "no-rename-while-open") && path_contains(fd, from))
            return fail(EBUSY);
    return ORIGINAL(rename)(from, to);
}
