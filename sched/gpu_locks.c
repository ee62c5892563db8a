#include "sched/gpu_locks.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/bytes.h"
#include "core/check.h"
#include "core/hash.h"

#define TURN_MAX_MS (UINT64_C(1) << 43)  // as gang_turns_first gives them; 1.7 reads the lower half

// All releases must compute the same offset. A network namespace counts as a host, as it does for the mesh.
static int64_t offset_of(const char *address)
{
    struct stat network = {0};
    char text[64];
    (void)stat("/proc/self/ns/net", &network);
    snprintf(text, sizeof text, "%llu %s", (unsigned long long)network.st_ino, address);
    for (char *c = text; *c; c++) *c = (char)tolower((unsigned char)*c);
    const struct core_hash hash = hash_bytes(text, strlen(text));
    struct reader r = reader_over(hash.bytes, sizeof hash.bytes);
    return (int64_t)(read_u64(&r) >> 2);
}

void sched_gpu_locks_add(struct sched_gpu_locks *l, const char *folder, const char *address)
{
    check(l->count < SCHED_MAX_DEVICES);
    if (!l->count) l->folder = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    l->gpu[l->count++] = (struct sched_gpu_lock){.offset = offset_of(address)};
}

void sched_gpu_locks_rename(struct sched_gpu_locks *l, uint32_t gpu, const char *address)
{
    check(gpu < l->count);
    sched_gpu_locks_set(l, gpu, SCHED_UNBOOKED);
    sched_gpu_locks_set_turn(l, gpu, 0);
    l->gpu[gpu].offset = offset_of(address);
}

void sched_gpu_locks_close(struct sched_gpu_locks *l)
{
    if (l->count && l->folder >= 0) close(l->folder);
    *l = (struct sched_gpu_locks){0};
}

static struct flock byte_of(const struct sched_gpu_lock *gpu, enum sched_booking booking, short type)
{
    return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = gpu->offset + booking, .l_len = 1};
}

// Linux names a lock that would hinder a write lock, and leaves out those of this open file.
static bool is_locked_by_other(const struct sched_gpu_locks *l, uint32_t gpu, enum sched_booking booking)
{
    struct flock lock = byte_of(&l->gpu[gpu], booking, F_WRLCK);
    return l->folder >= 0 && fcntl(l->folder, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static enum sched_booking read_other(const struct sched_gpu_locks *l, uint32_t gpu)
{
    if (is_locked_by_other(l, gpu, SCHED_BOOKED_ALONE)) return SCHED_BOOKED_ALONE;
    return is_locked_by_other(l, gpu, SCHED_BOOKED_SHARED) ? SCHED_BOOKED_SHARED : SCHED_UNBOOKED;
}

void sched_gpu_locks_look(struct sched_gpu_locks *l)
{
    for (uint32_t i = 0; i < l->count; i++) l->gpu[i].other = read_other(l, i);
}

// If Linux refuses, other peers take the GPU for unbooked.
static void change_lock(const struct sched_gpu_locks *l, uint32_t gpu, enum sched_booking booking, short type)
{
    struct flock lock = byte_of(&l->gpu[gpu], booking, type);
    if (booking && l->folder >= 0) (void)fcntl(l->folder, F_OFD_SETLK, &lock);
}

void sched_gpu_locks_set(struct sched_gpu_locks *l, uint32_t gpu, enum sched_booking booking)
{
    check(gpu < l->count);
    if (booking == l->gpu[gpu].own) return;
    change_lock(l, gpu, booking, F_RDLCK);
    change_lock(l, gpu, l->gpu[gpu].own, F_UNLCK);
    l->gpu[gpu].own = booking;
}

// Each peer locks before it reads, so the later of two sees the earlier one.
bool sched_gpu_locks_try(struct sched_gpu_locks *l, uint64_t gpus, enum sched_booking booking)
{
    const struct sched_gpu_locks before = *l;
    bool is_overtaken = false;
    for (; gpus && !is_overtaken; gpus &= gpus - 1) {
        const uint32_t gpu = (uint32_t)__builtin_ctzll(gpus);
        sched_gpu_locks_set(l, gpu, MAX(booking, l->gpu[gpu].own));
        is_overtaken = read_other(l, gpu) > l->gpu[gpu].other;
    }
    for (uint32_t i = 0; is_overtaken && i < l->count; i++) sched_gpu_locks_set(l, i, before.gpu[i].own);
    return !is_overtaken;
}

// The bytes of turns follow those of bookings.
static struct flock bytes_of_turns(const struct sched_gpu_lock *gpu, uint64_t first_ms, uint64_t count, short type)
{
    struct flock lock = byte_of(gpu, SCHED_BOOKED_ALONE, type);
    lock.l_start += (int64_t)first_ms;
    lock.l_len = (int64_t)count;
    return lock;
}

void sched_gpu_locks_set_turn(struct sched_gpu_locks *l, uint32_t gpu, uint64_t turn_ms)
{
    check(gpu < l->count);
    struct sched_gpu_lock *g = &l->gpu[gpu];
    turn_ms = MIN(turn_ms, TURN_MAX_MS);
    if (turn_ms == g->own_turn_ms || l->folder < 0) return;
    struct flock shown = bytes_of_turns(g, turn_ms, 1, F_RDLCK), past = bytes_of_turns(g, g->own_turn_ms, 1, F_UNLCK);
    if (turn_ms) (void)fcntl(l->folder, F_OFD_SETLK, &shown);
    if (g->own_turn_ms) (void)fcntl(l->folder, F_OFD_SETLK, &past);
    g->own_turn_ms = turn_ms;
}

// Linux names any lock of a range, so the range shrinks until it has none.
uint64_t sched_gpu_locks_other_turn(const struct sched_gpu_locks *l, uint32_t gpu)
{
    uint64_t earliest_ms = 0;
    for (uint64_t count = TURN_MAX_MS; count && l->folder >= 0; count = earliest_ms - 1) {
        struct flock lock = bytes_of_turns(&l->gpu[gpu], 1, count, F_WRLCK);
        const int64_t start = lock.l_start;
        if (fcntl(l->folder, F_OFD_GETLK, &lock) || lock.l_type == F_UNLCK) break;
        earliest_ms = 1 + (uint64_t)MAX(lock.l_start - start, 0);
    }
    return earliest_ms;
}
