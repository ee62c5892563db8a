#include "node/sandbox/fuse_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/nsfs.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/path.h"
#include "node/sandbox/overlay.h"

#define DEVICE "/dev/fuse"

// ---- mount points ----

static bool is_sandboxs_own(const char *path)
{
    static const char *const trees[] = {"/task", "/usr",  "/proc", "/dev",   "/sys",   "/etc",
                                        "/bin",  "/sbin", "/lib",  "/lib32", "/lib64", "/libx32"};
    for (size_t i = 0; i < sizeof trees / sizeof *trees; i++)
        if (path_is_within(path, trees[i])) return true;
    return strcmp(path, "/") == 0;
}

static bool covers_sandbox(const char *path)
{
    return is_sandboxs_own(path) || strcmp(path, "/tmp") == 0 || strcmp(path, "/opt") == 0;
}

// NULL: the path may join the earlier ones.
static const char *find_objection(const struct fuse_mount_points *earlier, const char *path)
{
    if (covers_sandbox(path)) return "it would cover the sandbox's own files";
    for (uint32_t i = 0; i < earlier->count; i++)
        if (path_is_within(path, earlier->paths[i]) || path_is_within(earlier->paths[i], path))
            return "it overlaps another mount";
    return NULL;
}

static bool refuse_path(const char *path, const char *cause, char why[SANDBOX_WHY_SIZE])
{
    snprintf(why, SANDBOX_WHY_SIZE, "can't mount %.60s: %s", path, cause);
    return false;
}

static const char *add_point(struct fuse_mount_points *out, const char *path)
{
    if (out->lower.size) return "it follows the overlay's folders";
    if (out->count == FUSE_MOUNTS_MAX) return "the job has too many mounts";
    const char *objection = find_objection(out, path);
    if (!objection) memcpy(out->paths[out->count++], path, strlen(path) + 1);
    return objection;
}

static const char *add_watched(struct fuse_mount_points *out, const char *path)
{
    if (is_sandboxs_own(path)) return "it would cover the sandbox's own files";
    return lower_layer_add(&out->lower, path) ? NULL : "the overlay's paths are too long";
}

bool fuse_mounts_read(struct fuse_mount_points *out, const char *list, char why[SANDBOX_WHY_SIZE])
{
    out->count = 0;
    out->lower = (struct lower_layer){0};
    for (;;) {
        char path[SANDBOX_FOLDER_SIZE];
        const bool is_watched = out->count && list[0] == FUSE_MOUNTS_WATCHED[0];
        list += is_watched;
        const size_t size = strcspn(list, "\n");
        if (size >= sizeof path) return refuse_path("a folder", "its path is too long", why);
        memcpy(path, list, size);
        path[size] = 0;
        if (!path_is_clean(path)) return refuse_path("a folder", "its path isn't clean and absolute", why);
        const char *objection = is_watched ? add_watched(out, path) : add_point(out, path);
        if (objection) return refuse_path(path, objection, why);
        if (!list[size]) return true;
        list += size + 1;
    }
}

// ---- the descriptors' way to the program ----

union descriptor_message {
    struct cmsghdr head;
    uint8_t bytes[CMSG_SPACE((FUSE_MOUNTS_MAX + 1) * sizeof(int))];
};

static size_t measure_descriptors(const struct fuse_devices *devices)
{
    return (devices->count + (devices->lower.size != 0)) * sizeof(int);
}

// The sandbox's shell waits for a line (bwrap.c). It would drop descriptors that came with that line.
static void send_devices(int socket, struct fuse_devices *devices)
{
    const size_t size = measure_descriptors(devices);
    union descriptor_message control = {.bytes = {0}};
    control.head = (struct cmsghdr){.cmsg_len = CMSG_LEN(size), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(control.bytes + CMSG_LEN(0), devices->descriptors, size);
    const struct msghdr message = {.msg_iov = &(struct iovec){devices, offsetof(struct fuse_devices, descriptors)},
                                   .msg_iovlen = 1,
                                   .msg_control = &control,
                                   .msg_controllen = CMSG_SPACE(size)};
    if (send(socket, "\n", 1, MSG_NOSIGNAL) == 1) (void)sendmsg(socket, &message, MSG_NOSIGNAL);  // it may have ended
}

bool fuse_mounts_receive(struct fuse_devices *out)
{
    union descriptor_message control = {.bytes = {0}};
    struct msghdr message = {
        .msg_iov = &(struct iovec){out, 1}, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    // A read ends with the bytes that carry descriptors, so the first takes only one.
    const ssize_t rest = (ssize_t)offsetof(struct fuse_devices, descriptors) - 1;
    if (recvmsg(FUSE_MOUNTS_FD, &message, MSG_CMSG_CLOEXEC) != 1) return false;
    const ssize_t size = recv(FUSE_MOUNTS_FD, (char *)out + 1, (size_t)rest, MSG_WAITALL);
    if (size != rest || control.head.cmsg_len != CMSG_LEN(measure_descriptors(out))) return false;
    memcpy(out->descriptors, control.bytes + CMSG_LEN(0), measure_descriptors(out));
    return true;
}

// ---- the child, after fork: nothing that takes a lock ----

// The child's last step, in memory that it shares with its parent.
struct progress {
    enum { STEP_JOIN, STEP_DEVICE, STEP_FOLDER, STEP_MOUNT, STEP_DONE } step;
    uint32_t index;  // of the mount point
    int error;
};

// Root's sandboxes belong to nobody, and Linux lets only a mount's own user into it.
static bool become_sandbox_user(void)
{
    if (geteuid() != 0) return true;
    return syscall(SYS_setgroups, 0, NULL) == 0 && syscall(SYS_setresgid, SANDBOX_UID, SANDBOX_UID, SANDBOX_UID) == 0 &&
           syscall(SYS_setresuid, SANDBOX_UID, SANDBOX_UID, SANDBOX_UID) == 0;
}

// Creates the folders that are missing, and cuts `path` into its names.
static bool enter_folder(char *path)
{
    if (chdir("/")) return false;
    for (char *rest = path + 1, *name; (name = strsep(&rest, "/"));) {
        if (mkdir(name, 0755) && errno != EEXIST) return false;
        const int folder = open(name, O_PATH | O_DIRECTORY | O_NOFOLLOW);
        if (folder < 0 || fchdir(folder)) return false;
        close(folder);
    }
    return true;
}

static bool mount_devices(const struct fuse_devices *devices, struct fuse_mount_points *points,
                          struct progress *progress)
{
    for (uint32_t i = 0; i < points->count; i++) {
        char options[96];
        *progress = (struct progress){.step = STEP_FOLDER, .index = i};
        if (!enter_folder(points->paths[i])) return false;
        progress->step = STEP_MOUNT;
        snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=%u,group_id=%u", devices->descriptors[i],
                 devices->user, devices->group);
        if (mount("mycel", ".", "fuse", MS_NOSUID | MS_NODEV, options)) return false;
    }
    return true;
}

// Answers for the lower layer from its mounting on, which a byte in the pipe tells, until the pipe's other end closes.
static void answer_for_lower(struct lower_layer *lower, int device, int pipe_end)
{
    struct pollfd polled[] = {{.fd = pipe_end}, {.fd = device, .events = POLLIN}};
    if (read(pipe_end, &(char){0}, 1) != 1) return;
    (void)fcntl(device, F_SETFL, O_NONBLOCK);
    while (!polled[0].revents) {
        if (poll(polled, 2, -1) <= 0 || !polled[1].revents) continue;
        if (!lower_layer_answer(lower, device, NULL, NULL)) break;
    }
    (void)fcntl(device, F_SETFL, 0);
}

// False: as overlay_mount.
static bool mount_overlay(const struct lower_layer *lower, int device, int pipe_end)
{
    const bool has_lower = overlay_mount_lower(lower, device) && write(pipe_end, "", 1) == 1;
    close(device);  // invariant 1
    return !has_lower || overlay_mount(lower);
}

// FUSE names callers as the mounting process sees them. That has our memory, so it ends before the program runs.
static bool mount_inside(struct fuse_devices *devices, struct fuse_mount_points *points, struct progress *progress)
{
    struct lower_layer *lower = &devices->lower;
    const int lower_device = devices->descriptors[devices->count];
    int ends[2], status;
    if (pipe(ends)) return false;
    const pid_t inside = fork();
    if (inside < 0) return false;
    if (inside == 0) {
        if (lower->size && !mount_overlay(lower, lower_device, ends[1])) _exit(errno);
        _exit(mount_devices(devices, points, progress) ? 0 : errno);
    }
    close(ends[1]);
    answer_for_lower(lower, lower_device, ends[0]);
    if (waitpid(inside, &status, 0) < 0) return false;
    if (access("/task" OVERLAY_MARK, F_OK)) lower->size = 0;
    errno = WEXITSTATUS(status);
    return status == 0;
}

static void mount_all(const char *namespaces, struct fuse_mount_points *points, uint64_t shared_bytes, int socket,
                      struct progress *progress)
{
    // The program itself is in a further user namespace, which doesn't own its mounts.
    const int all = open(namespaces, O_PATH), mounts = openat(all, "mnt", O_RDONLY),
              processes = openat(all, "pid", O_RDONLY);
    if (mounts < 0 || !become_sandbox_user() || setns(ioctl(mounts, NS_GET_USERNS), CLONE_NEWUSER)) return;

    // Linux wants the device opened in the mount's user namespace, and the sandbox's /dev lacks it.
    struct fuse_devices devices = {.user = geteuid(), .group = getegid(), .count = points->count};
    devices.lower = points->lower;
    devices.lower.user = devices.user;
    devices.lower.group = devices.group;
    progress->step = STEP_DEVICE;
    for (size_t i = 0; i < measure_descriptors(&devices) / sizeof(int); i++) {
        devices.descriptors[i] = open(DEVICE, O_RDWR);
        if (devices.descriptors[i] < 0) return;
    }
    progress->step = STEP_JOIN;
    if (setns(mounts, CLONE_NEWNS) || setns(processes, CLONE_NEWPID)) return;

    char size[32];
    snprintf(size, sizeof size, "size=%llu", (unsigned long long)shared_bytes + 1);  // 0 would mean no limit
    progress->step = STEP_MOUNT;
    if (mount("shm", "/dev/shm", "tmpfs", MS_NOSUID | MS_NODEV, size)) return;

    if (!mount_inside(&devices, points, progress)) return;
    send_devices(socket, &devices);
    progress->step = STEP_DONE;
}

// ---- the parent ----

bool fuse_mounts_refuse_device(int error, char why[SANDBOX_WHY_SIZE])
{
    if (error == ENOENT || error == ENODEV)
        snprintf(why, SANDBOX_WHY_SIZE, "has no " DEVICE " (modprobe fuse, or give its container --device " DEVICE ")");
    else if (error == EACCES)
        snprintf(why, SANDBOX_WHY_SIZE, "may not open " DEVICE " (chmod 666 " DEVICE ")");
    else
        snprintf(why, SANDBOX_WHY_SIZE, "can't open " DEVICE ": %s (allow its service or container that device)",
                 strerror(error));
    return false;
}

bool fuse_mounts_have_device(char why[SANDBOX_WHY_SIZE])
{
    const mode_t for_all = S_IROTH | S_IWOTH;
    struct stat st;
    if (stat(DEVICE, &st) || access(DEVICE, R_OK | W_OK)) return fuse_mounts_refuse_device(errno, why);
    if (geteuid() == 0 && (st.st_mode & for_all) != for_all) return fuse_mounts_refuse_device(EACCES, why);
    return true;
}

// A process with threads can't enter a user namespace.
static struct progress mount_in_child(pid_t process, struct fuse_mount_points *points, uint64_t shared_bytes,
                                      int socket)
{
    char namespaces[64];
    snprintf(namespaces, sizeof namespaces, "/proc/%ld/ns", (long)process);
    struct progress *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) return (struct progress){.error = errno};
    const pid_t child = fork();
    if (child == 0) {
        mount_all(namespaces, points, shared_bytes, socket, shared);
        shared->error = errno;
        _exit(0);
    }
    if (child < 0) shared->error = errno;
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR) continue;
    const struct progress last = *shared;
    munmap(shared, sizeof *shared);
    return last;
}

bool fuse_mounts_make(pid_t process, const char *list, uint64_t shared_bytes, int socket, char why[SANDBOX_WHY_SIZE])
{
    struct fuse_mount_points points;
    if (!fuse_mounts_read(&points, list, why)) return false;
    const struct progress last = mount_in_child(process, &points, shared_bytes, socket);
    const char *cause = last.error ? strerror(last.error) : "Killed";
    if (last.step == STEP_DONE) return true;
    if (last.step == STEP_DEVICE) return fuse_mounts_refuse_device(last.error, why);
    if (last.step == STEP_FOLDER) {
        if (last.error == ENOTDIR) cause = "a file or a link of its own is in the way";
        if (last.error == EROFS) cause = "it lends a read-only folder around it";
        return refuse_path(points.paths[last.index], cause, why);
    }
    snprintf(why, SANDBOX_WHY_SIZE, "can't mount: %s (allow %s in its AppArmor, SELinux or seccomp rules)", cause,
             last.step == STEP_JOIN ? "setns" : "FUSE mounts");
    return false;
}
