#include "node/sandbox/home_overlay.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/path.h"

#define LAYERS "/task/.home"

enum { PROTOCOL_MINOR = 31, MAX_WRITE = 4096, VALID_SECONDS = 86400 };

bool home_overlay_add(struct home_overlay *overlay, const char *path)
{
    const size_t size = strlen(path) + 1;
    if (overlay->size && !path_is_within(path, overlay->paths)) return true;
    if (size > sizeof overlay->paths - overlay->size) return false;
    memcpy(overlay->paths + overlay->size, path, size);
    overlay->size += (uint32_t)size;
    return true;
}

// ---- mounting ----

bool home_overlay_mount_lower(const struct home_overlay *overlay, int device)
{
    static const char *const folders[] = {LAYERS, LAYERS "/lower", LAYERS "/upper", LAYERS "/work"};
    char options[96];
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++)
        if (mkdir(folders[i], 0755)) return false;
    // Without extended attributes, Linux would mount the overlay, and then refuse to rename folders in it.
    if (setxattr(LAYERS "/work", "user.mycel", "", 0, 0)) return false;
    snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=%u,group_id=%u", device, overlay->user,
             overlay->group);
    return mount("mycel", LAYERS "/lower", "fuse", MS_NOSUID | MS_NODEV | MS_RDONLY, options) == 0;
}

void home_overlay_mount(const struct home_overlay *overlay)
{
    // Without `volatile`, each sandbox's end would sync the lender's whole disk.
    static const char options[] =
        "lowerdir=" LAYERS "/lower,upperdir=" LAYERS "/upper,workdir=" LAYERS "/work,userxattr,volatile";
    if (mount("home", overlay->paths, "overlay", MS_NOSUID | MS_NODEV, options) == 0)
        close(open(HOME_OVERLAY_LOG, O_WRONLY | O_CREAT | O_EXCL, 0600));
    (void)umount2(LAYERS "/lower", MNT_DETACH);  // The overlay has its own reference.
}

// ---- the lower layer ----

// A folder is a prefix of one of the paths, and its node's number is the offset of that prefix's end.
struct prefix {
    const char *text;
    size_t size;
};

static struct prefix prefix_of(const struct home_overlay *overlay, uint64_t node)
{
    if (node == FUSE_ROOT_ID || node >= overlay->size) return (struct prefix){overlay->paths, strlen(overlay->paths)};
    size_t start = (size_t)node;
    while (start && overlay->paths[start - 1]) start--;
    return (struct prefix){overlay->paths + start, (size_t)node - start};
}

// 0: the lower layer has no such folder.
static uint64_t find_node(const struct home_overlay *overlay, const char *path)
{
    for (size_t at = 0; at < overlay->size; at += strlen(overlay->paths + at) + 1)
        if (path_is_within(overlay->paths + at, path)) return at + strlen(path);
    return 0;
}

static struct fuse_attr attributes_of(const struct home_overlay *overlay, uint64_t node)
{
    return (struct fuse_attr){
        .ino = node, .mode = S_IFDIR | 0755, .nlink = 2, .uid = overlay->user, .gid = overlay->group};
}

static void reply(int device, const struct fuse_in_header *request, int error, void *body, size_t size)
{
    struct fuse_out_header head = {.len = (uint32_t)(sizeof head + size), .error = -error, .unique = request->unique};
    (void)!writev(device, (struct iovec[]){{&head, sizeof head}, {body, size}}, 2);  // Its caller may be dead.
}

static void look_up(const struct home_overlay *overlay, int device, int log, const struct fuse_in_header *request,
                    const char *name)
{
    char path[PATH_MAX];
    const struct prefix parent = prefix_of(overlay, request->nodeid);
    const int size = snprintf(path, sizeof path, "%.*s/%s", (int)parent.size, parent.text, name);
    const bool fits = size < (int)sizeof path;
    const uint64_t node = fits ? find_node(overlay, path) : 0;
    if (node) {
        struct fuse_entry_out entry = {.nodeid = node,
                                       .entry_valid = VALID_SECONDS,
                                       .attr_valid = VALID_SECONDS,
                                       .attr = attributes_of(overlay, node)};
        reply(device, request, 0, &entry, sizeof entry);
        return;
    }
    // The log comes first, so that it is complete when the job's last process has ended.
    if (fits && log >= 0 && lseek(log, 0, SEEK_END) < HOME_OVERLAY_LOG_MAX) (void)!write(log, path, (size_t)size + 1);
    reply(device, request, ENOENT, NULL, 0);
}

bool home_overlay_answer(const struct home_overlay *overlay, int device, int log)
{
    struct {
        struct fuse_in_header head;
        char body[FUSE_MIN_READ_BUFFER + 1];
    } request;
    const ssize_t size = read(device, &request, sizeof request.head + FUSE_MIN_READ_BUFFER);
    if (size < (ssize_t)sizeof request.head) return size < 0 && (errno == EINTR || errno == EAGAIN || errno == ENOENT);
    request.body[(size_t)size - sizeof request.head] = 0;
    const struct fuse_in_header *head = &request.head;

    switch (head->opcode) {
    case FUSE_INIT: {
        struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION, .minor = PROTOCOL_MINOR, .max_write = MAX_WRITE};
        reply(device, head, 0, &out, sizeof out);
        break;
    }
    case FUSE_LOOKUP: look_up(overlay, device, log, head, request.body); break;
    case FUSE_GETATTR: {
        struct fuse_attr_out out = {.attr_valid = VALID_SECONDS, .attr = attributes_of(overlay, head->nodeid)};
        reply(device, head, 0, &out, sizeof out);
        break;
    }
    case FUSE_STATFS: {
        struct fuse_statfs_out out = {.st = {.bsize = MAX_WRITE, .namelen = NAME_MAX}};
        reply(device, head, 0, &out, sizeof out);
        break;
    }
    case FUSE_OPENDIR: reply(device, head, 0, &(struct fuse_open_out){0}, sizeof(struct fuse_open_out)); break;
    case FUSE_READDIR:  // A folder is listed once the upper layer has it.
    case FUSE_RELEASEDIR: reply(device, head, 0, NULL, 0); break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT: break;  // These take no answer.
    default: reply(device, head, ENOSYS, NULL, 0);
    }
    return true;
}
