// A library for LD_PRELOAD that makes the disk of a process hang, for Node and RocksDB alike.
// HANG_DIRECTORY names the data directory. While the file "<directory>.syncs" exists, every sync
// below the directory waits. While "<directory>.writes" exists, every write waits too.
//
// A frozen file system is not used, because a process that waits for one cannot be killed.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

static char directory[PATH_MAX], syncs[PATH_MAX], writes[PATH_MAX];

[[gnu::constructor]] static void read_environment() {
  const char *given = getenv("HANG_DIRECTORY");
  snprintf(directory, PATH_MAX, "%s/", given);
  snprintf(syncs, PATH_MAX, "%s.syncs", given);
  snprintf(writes, PATH_MAX, "%s.writes", given);
}

static bool is_on_disk(int file) {
  char link[32], path[PATH_MAX] = {};
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  if (readlink(link, path, PATH_MAX - 2) < 0) return false;
  return strncmp(strcat(path, "/"), directory, strlen(directory)) == 0;
}

static bool hangs(int file, bool is_sync) {
  if (access(writes, F_OK) == 0) return is_on_disk(file);
  return access(syncs, F_OK) == 0 && (is_sync || fcntl(file, F_GETFL) & O_DSYNC) && is_on_disk(file);
}

#define WRAP(type, name, is_sync, parameters, arguments) \
  type name parameters {                                 \
    static type(*_Atomic real) parameters;               \
    int error = errno;                                   \
    if (real == nullptr) real = dlsym(RTLD_NEXT, #name); \
    while (hangs(file, is_sync)) usleep(20000);          \
    errno = error;                                       \
    return real arguments;                               \
  }

WRAP(int, fsync, true, (int file), (file))
WRAP(int, fdatasync, true, (int file), (file))
WRAP(ssize_t, write, false, (int file, const void *data, size_t n), (file, data, n))
WRAP(ssize_t, pwrite, false, (int file, const void *data, size_t n, off_t at), (file, data, n, at))
WRAP(ssize_t, pwrite64, false, (int file, const void *data, size_t n, off64_t at), (file, data, n, at))
WRAP(ssize_t, writev, false, (int file, const struct iovec *data, int n), (file, data, n))
WRAP(ssize_t, pwritev, false, (int file, const struct iovec *data, int n, off_t at), (file, data, n, at))
WRAP(ssize_t, pwritev64, false, (int file, const struct iovec *data, int n, off64_t at), (file, data, n, at))
