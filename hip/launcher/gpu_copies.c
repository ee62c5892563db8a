#include "hip/launcher/gpu_copies.h"

#include <stdlib.h>

#include "core/check.h"

enum { GATHERED_MOST = 1 << 30 };  // bytes; uploading more would keep a call from its time limit

static uint64_t this_round;

void gpu_copies_begin_round(void)
{
    this_round++;
}

static bool is_evictable(const struct launcher_memory *m)
{
    return m->slab && m->slab->round != this_round;
}

// The last copies go first, since steps go through their shards in the same order again and again.
static struct gpu_slab *open_slab(struct launcher *l, uint64_t size, bool evicts)
{
    struct gpu_block block = gpu_pool_allocate(&l->gpu.pool, size);
    for (struct launcher_memory *m;
         !block.at && evicts && !l->gpu.device.error && (m = launcher_step_memory_find(is_evictable));) {
        const bool frees = m->slab->users == 1;
        gpu_copy_drop(l, m);
        if (frees) block = gpu_pool_allocate(&l->gpu.pool, size);
    }
    struct gpu_slab *slab = block.at ? malloc(sizeof *slab) : NULL;
    if (slab)
        *slab = (struct gpu_slab){block, this_round, 1};
    else
        gpu_pool_free(&l->gpu.pool, block);
    return slab;
}

struct gpu_slab *gpu_slab_open(struct launcher *l, uint64_t size)
{
    return open_slab(l, size, true);
}

void gpu_slab_release(struct launcher *l, struct gpu_slab *slab)
{
    check(!slab || slab->users);
    if (!slab || --slab->users) return;
    gpu_pool_free(&l->gpu.pool, slab->block);
    free(slab);
}

void gpu_copy_drop(struct launcher *l, struct launcher_memory *m)
{
    gpu_slab_release(l, m->slab);
    m->slab = NULL;
    m->on_gpu = NULL;
}

void gpu_copy_adopt(struct launcher *l, struct launcher_memory *m, struct gpu_slab *slab, uint8_t *at)
{
    check(at >= slab->block.at && at + m->size + GPU_SLACK <= slab->block.at + slab->block.size);
    slab->users++;
    gpu_copy_drop(l, m);
    m->slab = slab;
    m->on_gpu = at;
}

static void move_to(struct launcher *l, struct launcher_memory *m, struct gpu_slab *slab, uint8_t *at)
{
    if (m->on_gpu) {
        gpu_stream_copy(l->gpu.streams, at, m->on_gpu, m->size);
    } else {
        gpu_stream_upload(l->gpu.streams, at, m->data, m->size);
        l->uploaded += m->size;
    }
    gpu_copy_adopt(l, m, slab, at);
}

uint8_t *gpu_copy_use(struct launcher *l, struct launcher_memory *m, uint64_t skipped)
{
    const uint64_t front = -skipped % GPU_SLACK;
    struct gpu_slab *slab = m->slab ? NULL : gpu_slab_open(l, front + m->size + GPU_SLACK);
    if (slab) move_to(l, m, slab, slab->block.at + front);
    gpu_slab_release(l, slab);
    if (m->slab) m->slab->round = this_round;
    return m->on_gpu;
}

// Moves the argument's rows of the parts from `first` to `end` into one slab, unless they are in one.
static void gather(struct launcher *l, uint32_t argument, uint32_t first, uint32_t end)
{
    uint64_t size = 0;
    bool are_together = true;
    for (uint32_t k = first; k < end; k++) {
        const struct launcher_memory *m = l->parts[k].memories[argument];
        are_together &= m->slab && m->slab == l->parts[first].memories[argument]->slab;
        size += m->size;
    }
    struct gpu_slab *slab = are_together ? NULL : open_slab(l, size + GPU_SLACK, false);
    for (uint64_t k = first, at = 0; slab && k < end; at += l->parts[k++].memories[argument]->size)
        move_to(l, l->parts[k].memories[argument], slab, slab->block.at + at);
    gpu_slab_release(l, slab);
}

uint32_t gpu_copies_gather(struct launcher *l, uint32_t first)
{
    uint32_t end = first;
    for (uint64_t size = 0;
         end < l->count && size < GATHERED_MOST && l->parts[end].number - l->parts[first].number == end - first; end++)
        for (uint32_t i = 0; i < l->step.launch.count; i++)
            size += l->step.split >> i & 1 ? l->parts[end].memories[i]->size : 0;
    for (uint32_t i = 0; i < l->step.launch.count; i++) {
        if (!(l->step.split >> i & 1)) continue;
        // A slab that has other shards too stays as it is, or it would keep a hole.
        uint32_t begin = first;
        for (uint32_t k = first, same; k < end; k += same) {
            const struct gpu_slab *slab = l->parts[k].memories[i]->slab;
            for (same = 1; k + same < end && l->parts[k + same].memories[i]->slab == slab;) same++;
            if (!slab || slab->users == same) continue;
            gather(l, i, begin, k);
            begin = k + same;
        }
        gather(l, i, begin, end);
    }
    return end;
}
