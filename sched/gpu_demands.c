#include "sched/gpu_demands.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/bytes.h"
#include "core/check.h"
#include "core/hash.h"

// Bookings and turns end below 2^62 + 2^44.
#define FIRST_OFFSET (INT64_C(3) << 61)

enum { BYTE_USABLE, BYTE_NAMED };
enum { NO_GPU = 0 };  // the key of the bytes that concern the peer as a whole

static uint64_t hash_address(const char *address)
{
    char text[64];
    snprintf(text, sizeof text, "%s", address);
    for (char *c = text; *c; c++) *c = (char)tolower((unsigned char)*c);
    const struct core_hash hash = hash_bytes(text, strlen(text));
    struct reader r = reader_over(hash.bytes, sizeof hash.bytes);
    return read_u64(&r);
}

// An id is a public key, so its bytes are as random as a hash.
static int64_t find_offset(const struct core_id *peer, uint64_t gpu_key)
{
    struct reader r = reader_over(peer->bytes, sizeof peer->bytes);
    return FIRST_OFFSET + (int64_t)((read_u64(&r) ^ gpu_key) >> 4);
}

static void lock_byte(int folder, int64_t offset)
{
    struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = offset, .l_len = 1};
    (void)fcntl(folder, F_OFD_SETLK, &lock);
}

// Returns the index of a byte in the range that another peer has locked, or -1.
static int64_t find_locked_byte(int folder, int64_t offset, int64_t size)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = offset, .l_len = size};
    if (fcntl(folder, F_OFD_GETLK, &lock) != 0 || lock.l_type == F_UNLCK) return -1;
    // A lock that begins earlier is another program's, such as one on the whole folder.
    return lock.l_start >= offset ? lock.l_start - offset : -1;
}

void sched_demand_show(struct sched_demand_locks *l, const char *folder, const struct core_id *self,
                       const char *const *addresses, uint32_t gpus, struct sched_gpu_demand demand)
{
    check(gpus <= SCHED_MAX_DEVICES && demand.most <= SCHED_MAX_DEVICES);
    // The old locks go only after the new ones are there, so that no reader finds a peer without its GPUs.
    struct sched_demand_locks fresh = {.folder = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC), .gpus = gpus};
    fresh.is_open = fresh.folder >= 0;
    for (uint32_t i = 0; i < gpus && fresh.is_open; i++) {
        fresh.gpu_keys[i] = hash_address(addresses[i]);
        const int64_t offset = find_offset(self, fresh.gpu_keys[i]);
        if (demand.usable >> i & 1) lock_byte(fresh.folder, offset + BYTE_USABLE);
        if (demand.named >> i & 1) lock_byte(fresh.folder, offset + BYTE_NAMED);
    }
    if (fresh.is_open) lock_byte(fresh.folder, find_offset(self, NO_GPU) + demand.most);
    sched_demand_withdraw(l);
    *l = fresh;
}

bool sched_demand_read(const struct sched_demand_locks *l, const struct core_id *peer, struct sched_gpu_demand *out)
{
    if (!l->is_open) return false;
    const int64_t most = find_locked_byte(l->folder, find_offset(peer, NO_GPU), SCHED_MAX_DEVICES + 1);
    if (most < 0) return false;

    *out = (struct sched_gpu_demand){.most = (uint32_t)most};
    for (uint32_t i = 0; i < l->gpus; i++) {
        const int64_t offset = find_offset(peer, l->gpu_keys[i]);
        if (find_locked_byte(l->folder, offset + BYTE_USABLE, 1) >= 0) out->usable |= UINT64_C(1) << i;
        if (find_locked_byte(l->folder, offset + BYTE_NAMED, 1) >= 0) out->named |= UINT64_C(1) << i;
    }
    return true;
}

void sched_demand_withdraw(struct sched_demand_locks *l)
{
    if (l->is_open) close(l->folder);
    l->is_open = false;
}
