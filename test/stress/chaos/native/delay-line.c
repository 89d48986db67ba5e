// delay-line TAP TAP MILLIS JITTER_MILLIS SPARED_HARDWARE_ADDRESS
//
// Creates two tap devices, prints a line, and passes each frame from one to the other after a
// delay. It stands in for netem, which many kernels lack. Frames keep their order. Those from or to
// the spared address pass at once. The devices vanish when the process ends.
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ether.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

// Further frames are dropped. At a delay of 200 ms, this is enough for 1 Gbit/s.
constexpr int FRAMES_MAX = 16384;

static struct frame {
  double due;
  int to, length;
  char bytes[ETH_FRAME_LEN];
} queue[FRAMES_MAX];

static double now_millis() {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static struct pollfd open_tap(const char *name) {
  struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI};
  snprintf(request.ifr_name, IFNAMSIZ, "%s", name);
  int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (tap < 0 || ioctl(tap, TUNSETIFF, &request) < 0) err(1, "cannot create the tap device %s", name);
  return (struct pollfd){.fd = tap, .events = POLLIN};
}

static void pass(const struct frame *frame) {
  // EIO means that the device is not up yet.
  if (write(frame->to, frame->bytes, frame->length) < 0 && errno != EIO) err(1, "cannot pass a frame");
}

int main(int count, char **args) {
  if (count != 6) errx(2, "expected 5 arguments");
  struct pollfd taps[] = {open_tap(args[1]), open_tap(args[2])};
  const double delay = atof(args[3]), jitter = atof(args[4]);
  const struct ether_addr *spared = ether_aton(args[5]);
  dprintf(STDOUT_FILENO, "ready\n");
  for (size_t first = 0, end = 0;;) {
    const double now = now_millis();
    while (first < end && queue[first % FRAMES_MAX].due <= now) pass(&queue[first++ % FRAMES_MAX]);
    const long long nanos = first == end ? 1e9 : (queue[first % FRAMES_MAX].due - now) * 1e6;
    ppoll(taps, 2, &(struct timespec){nanos / 1000000000, nanos % 1000000000}, nullptr);
    for (int side = 0; side < 2; side++) {
      struct frame frame = {.to = taps[1 - side].fd};
      while ((frame.length = read(taps[side].fd, frame.bytes, ETH_FRAME_LEN)) > 0) {
        frame.due = now_millis() + delay + jitter * drand48();
        if (!memcmp(frame.bytes, spared, ETH_ALEN) || !memcmp(frame.bytes + ETH_ALEN, spared, ETH_ALEN)) pass(&frame);
        else if (end - first < FRAMES_MAX) queue[end++ % FRAMES_MAX] = frame;
      }
    }
  }
}
