#include "node/sandbox/job_device.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/sandbox/fuse_mounts.h"
#include "node/sandbox/network.h"
#include "node/sandbox/routes.h"

#define DEVICE  "/dev/net/tun"
#define NETMASK UINT32_C(0xffffff00)

enum { MTU = 9000, QUEUED_PACKETS = 4096 };

struct settings {
    uint32_t address;
    bool has_lent_network;
};

// ---- the child, after fork: system calls only ----

static bool set_address(int control, unsigned long what, uint32_t address)
{
    const struct sockaddr_in value = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};
    struct ifreq request = {.ifr_name = JOB_DEVICE_NAME};
    memcpy(&request.ifr_addr, &value, sizeof value);
    return ioctl(control, what, &request) == 0;
}

// Programs might choose a link-local address, which leads nowhere. A container may forbid this.
static void disable_ipv6(void)
{
    const int setting = open("/proc/sys/net/ipv6/conf/" JOB_DEVICE_NAME "/disable_ipv6", O_WRONLY);
    if (setting >= 0) (void)!write(setting, "1", 1);
}

static bool bring_up(uint32_t address)
{
    const int control = socket(AF_INET, SOCK_DGRAM, 0);
    struct ifreq mtu = {.ifr_name = JOB_DEVICE_NAME, .ifr_mtu = MTU};
    struct ifreq queue = {.ifr_name = JOB_DEVICE_NAME, .ifr_qlen = QUEUED_PACKETS};
    struct ifreq flags = {.ifr_name = JOB_DEVICE_NAME, .ifr_flags = IFF_UP | IFF_NOARP};
    disable_ipv6();
    (void)ioctl(control, SIOCSIFTXQLEN, &queue);  // A shorter queue only drops a burst sooner.
    if (!set_address(control, SIOCSIFADDR, address) || !set_address(control, SIOCSIFNETMASK, NETMASK)) return false;
    return ioctl(control, SIOCSIFMTU, &mtu) == 0 && ioctl(control, SIOCSIFFLAGS, &flags) == 0;
}

static int open_device(const void *context)
{
    const struct settings *settings = context;
    struct ifreq request = {.ifr_name = JOB_DEVICE_NAME, .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
    const int fd = open(DEVICE, O_RDWR);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &request) || ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)) return -1;
    if (!bring_up(settings->address)) return -1;
    // Programs such as Dask take the source of their way to the internet for the address at which others reach them.
    if (settings->has_lent_network &&
        !routes_set_default(socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE), NETWORK_GATEWAY, settings->address))
        return -1;
    return fd;
}

// ---- the parent ----

static void explain_failure(int error, char why[SANDBOX_WHY_SIZE])
{
    if (error == ENOENT || error == ENODEV)
        snprintf(why, SANDBOX_WHY_SIZE, "has no " DEVICE " (modprobe tun, or give its container --device " DEVICE ")");
    else if (error == EACCES)
        snprintf(why, SANDBOX_WHY_SIZE, "may not open " DEVICE " (chmod 666 " DEVICE ")");
    else
        snprintf(why, SANDBOX_WHY_SIZE, "can't use " DEVICE ": %s (allow its service or container that device)",
                 strerror(error));
}

bool job_device_is_available(char why[SANDBOX_WHY_SIZE])
{
    const int fd = open(DEVICE, O_RDWR | O_CLOEXEC);
    if (fd < 0) explain_failure(errno, why);
    if (fd >= 0) close(fd);
    return fd >= 0;
}

void job_device_make_with_mounts(uint32_t address, bool has_lent_network, pid_t process, const char *mounts,
                                 uint64_t shared_bytes, int socket, char why[SANDBOX_WHY_SIZE])
{
    const struct settings settings = {address, has_lent_network};
    const int device = address ? network_open_inside(process, open_device, &settings) : -1;
    if (address && device < 0) {
        explain_failure(errno, why);
        return;
    }
    const bool runs = fuse_mounts_make(process, mounts, shared_bytes, socket, why);
    if (device < 0) return;
    if (runs) (void)network_send_descriptor(socket, device);  // The program may have ended.
    close(device);
}
