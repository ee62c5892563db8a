#include "node/home/disk_space.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include "node/driver.h"
#include "node/runtime.h"
#include "node/store/keeper.h"

enum { SPARE_BYTES = 1 << 30, SPARE_PART = 20, SPARE_INODES = 4096, SECTOR = 512, USUAL_BLOCK = 4096 };

struct disk_space disk_space_from(const struct statvfs *fs)
{
    // File systems without a fixed number of inodes report 0 for both.
    const bool no_inodes = fs->f_favail < SPARE_INODES && fs->f_favail < fs->f_files / SPARE_PART;
    return (struct disk_space){.size = (uint64_t)fs->f_blocks * fs->f_frsize,
                               .left = no_inodes ? 0 : (uint64_t)fs->f_bavail * fs->f_frsize};
}

bool disk_space_measure(const char *path, struct disk_space *out)
{
    struct statvfs fs;
    if (statvfs(path, &fs)) return false;
    *out = disk_space_from(&fs);
    return true;
}

// Measures a small file, since NFS and ZFS report their largest transfer or record as their block size.
uint32_t disk_space_block(const struct home *home)
{
    char path[HOME_PATH_SIZE + 256];
    struct stat st;
    home_file(home, "key", path);
    return stat(path, &st) || st.st_blocks <= 0 ? USUAL_BLOCK : (uint32_t)st.st_blocks * SECTOR;
}

bool disk_space_lacks(struct disk_space disk, uint64_t bytes)
{
    return disk.left < bytes + (disk.size / SPARE_PART < SPARE_BYTES ? disk.size / SPARE_PART : SPARE_BYTES);
}

bool disk_space_short(const struct home *home, uint64_t bytes)
{
    struct disk_space d;
    return disk_space_measure(home->path, &d) && disk_space_lacks(d, bytes);
}

static bool give_up(const struct drivers *drivers, struct keeper *keeper, enum disk_spare what)
{
    if (what == DISK_COPIES) return keeper_give_up(keeper);
    if (what == DISK_ORPHANS && keeper_give_up_orphans(keeper)) return true;
    DRIVERS_EACH(drivers, give_up, if (row->give_up(own, what)) return true);
    return false;
}

void disk_space_second(struct runtime *rt, const struct drivers *drivers, struct keeper *keeper)
{
    static const char *const names[DISK_SPARES] = {"old rounds", "prompt caches", "others' models", "spare copies",
                                                   "orphans"};
    const bool refused = rt->disk.full && rt->disk.err == CORE_ERR_NO_SPACE;  // also because of a quota
    if (!refused && !disk_space_short(&rt->home, 0)) return;
    for (enum disk_spare what = 0; what < DISK_SPARES; what++) {
        if (!give_up(drivers, keeper, what)) continue;
        event_emit(&rt->events, "disk.spared", EV_TEXT("what", names[what]));
        return;
    }
}
