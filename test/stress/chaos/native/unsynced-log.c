// A library for LD_PRELOAD that takes O_DSYNC from the segments of the log. The server then
// acknowledges events that are not durable, which a test of power losses must notice.
#define _GNU_SOURCE
#include <linux/fcntl.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int open64(const char *path, int flags, int mode) {
  if (strstr(path, ".segment") != nullptr) flags &= ~O_DSYNC;
  return syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}
