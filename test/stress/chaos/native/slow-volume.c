// Imitates a network volume: serves one file from memory through FUSE, for a loop device.
// usage: slow-volume FILE
//
// Each line of input sets three limits: requests a second, bytes a second, and microseconds for a
// request. The answer is the number of reads so far. The program ends with its input.
//
// Requests are served in order. Each takes tokens from two buckets, and is answered one latency
// after it has them. A cgroup's limits would miss writeback on v1, and add no latency.
#define _GNU_SOURCE
#include <fcntl.h>
#include <errno.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

constexpr uint64_t VOLUME_BYTES = 10ull << 30;
// A larger transfer counts as several requests, as on AWS.
constexpr int REQUEST_BYTES = 256 << 10;
constexpr int TRANSFER_BYTES_MAX = 1 << 20;
constexpr double BURST_SECONDS = 0.05;
constexpr int QUEUE_MAX = 4096;

struct request {
  double due;
  uint64_t id, offset;
  uint32_t bytes;
  bool is_write;
};

static struct request queue[QUEUE_MAX];
static unsigned first, last, reads;
static double requests_per_second = 1e9, bytes_per_second = 1e15, latency_micros;
// The times at which the two buckets have paid for all requests so far.
static double requests_paid, bytes_paid;
static char *volume;
static int fuse;

static double now() {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static double max(double a, double b) { return a > b ? a : b; }

static void reply(uint64_t id, int error, void *body, size_t bytes) {
  struct fuse_out_header header = {sizeof header + bytes, -error, id};
  struct iovec parts[] = {{&header, sizeof header}, {body, bytes}};
  if (writev(fuse, parts, 2) < 0) perror("reply");
}

// Returns the seconds until the next request is due.
static double answer_due_requests() {
  for (; first != last; first++) {
    struct request *next = &queue[first % QUEUE_MAX];
    double wait = next->due - now();
    if (wait > 0) return wait;
    struct fuse_write_out written = {next->bytes};
    if (next->is_write) reply(next->id, 0, &written, sizeof written);
    else reply(next->id, 0, volume + next->offset, next->bytes);
  }
  return 60;
}

// A read's arguments begin like those of a write.
static void queue_request(uint64_t id, struct fuse_write_in *in, bool is_write) {
  double began = now();
  unsigned count = (in->size + REQUEST_BYTES - 1) / REQUEST_BYTES;
  if (is_write) memcpy(volume + in->offset, in + 1, in->size);
  else reads += count;
  requests_paid = max(requests_paid, began - BURST_SECONDS) + count / requests_per_second;
  bytes_paid = max(bytes_paid, began - BURST_SECONDS) + in->size / bytes_per_second;
  double due = max(began, max(requests_paid, bytes_paid)) + latency_micros / 1e6;
  queue[last++ % QUEUE_MAX] = (struct request){due, id, in->offset, in->size, is_write};
}

static bool take_request() {
  static char message[TRANSFER_BYTES_MAX + 8192];
  static struct fuse_open_out opened = {.open_flags = FOPEN_DIRECT_IO};
  static struct fuse_attr_out attributes = {
      .attr_valid = 9999,
      .attr = {.ino = 1, .size = VOLUME_BYTES, .mode = S_IFREG | 0600, .nlink = 1},
  };
  static struct fuse_init_out features = {
      .major = 7,
      .minor = 31,
      .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
      .max_background = QUEUE_MAX / 4,
      .congestion_threshold = QUEUE_MAX / 4,
      .max_write = TRANSFER_BYTES_MAX,
      .max_pages = TRANSFER_BYTES_MAX / 4096,
  };
  if (read(fuse, message, sizeof message) < 0) return false;
  struct fuse_in_header *header = (void *)message;
  uint64_t id = header->unique;
  int code = header->opcode;
  if (code == FUSE_READ || code == FUSE_WRITE) queue_request(id, (void *)(header + 1), code == FUSE_WRITE);
  else if (code == FUSE_INIT) reply(id, 0, &features, sizeof features);
  else if (code == FUSE_GETATTR) reply(id, 0, &attributes, sizeof attributes);
  else if (code == FUSE_OPEN) reply(id, 0, &opened, sizeof opened);
  else if (code != FUSE_FORGET && code != FUSE_INTERRUPT) reply(id, ENOSYS, nullptr, 0);
  return true;
}

static bool take_limits() {
  if (scanf("%lf %lf %lf", &requests_per_second, &bytes_per_second, &latency_micros) != 3) return false;
  return dprintf(STDOUT_FILENO, "%u\n", reads) > 0;
}

int main(int count, char **arguments) {
  char options[128];
  volume = mmap(nullptr, VOLUME_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  fuse = open("/dev/fuse", O_RDWR);
  snprintf(options, sizeof options, "fd=%d,rootmode=100000,user_id=0,group_id=0", fuse);
  if (count != 2 || volume == MAP_FAILED || mount("volume", arguments[1], "fuse", 0, options) != 0) {
    perror("cannot mount the volume");
    return 1;
  }
  // A real volume does not wait for this machine's processors.
  prctl(PR_SET_TIMERSLACK, 1);
  setpriority(PRIO_PROCESS, 0, -15);
  for (;;) {
    double wait = answer_due_requests();
    struct pollfd inputs[] = {{fuse, POLLIN}, {STDIN_FILENO, POLLIN}};
    ppoll(inputs, 2, &(struct timespec){wait, (wait - (long)wait) * 1e9}, nullptr);
    if (inputs[0].revents != 0 && !take_request()) return 0;
    if (inputs[1].revents != 0 && !take_limits()) return 0;
  }
}
