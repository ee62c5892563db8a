#include "hip/user/cpu/race_detector.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "hip/user/cpu/cpu_image.h"

enum {
    UNGUARDED = 4096,  // bytes in front of an array that no guard may cover
    PAGE = 4096,       // for counting steps, which must be the same on all machines
    ACCESS_STEPS = 24,
    PAGE_STEPS = 4000,  // the fault at the first use of a page of histories
};

// Of a granule. Turns count from 1 here, and 0 is none.
struct kernel_race_history {
    uint32_t reader;       // the first that read what it hadn't written
    uint32_t writer : 31;  // the last
    uint32_t changed : 1;  // it no longer has the bits that were given
};

// A granule that a block has written, as it was before.
struct kernel_race_write {
    uint64_t offset, bits;
    uint32_t region;
    struct kernel_race_history history;
};

static _Thread_local struct kernel_race_detector *detector;  // the image's calls have no argument for it

static void report(const struct kernel_race_detector *d, int kind, uint32_t region, uint64_t offset, uint32_t writer,
                   uint32_t other)
{
    d->report(d->context, &(struct kernel_race){kind, region, offset, writer - 1, other - 1, false});
}

bool kernel_races_are_sought(void)
{
    const char *races = getenv("MYCEL_RACES");
    return !races || strcmp(races, "none") != 0;
}

// A signal's handler may leave the kernel by a jump, but mustn't leave the allocator so.
static void make_room(struct kernel_race_detector *d)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    struct kernel_race_write *grown = realloc(d->writes, (2 * d->room + 1024) * sizeof *grown);
    if (grown) d->writes = grown, d->room = 2 * d->room + 1024;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!grown) d->report(d->context, NULL);
}

static void note_write(struct kernel_race_detector *d, uint32_t region, uint64_t offset, struct kernel_race_history *h)
{
    const struct kernel_race_region *r = &d->regions[region];
    if (d->write_count == d->room) make_room(d);
    struct kernel_race_write *w = &d->writes[d->write_count];
    *w = (struct kernel_race_write){.offset = offset, .region = region, .history = *h};
    memcpy(&w->bits, r->bytes + offset, r->granule);
    d->write_count++;
    h->writer = d->turn & INT32_MAX;
}

static void note_access(const uint8_t *at, uint64_t size, uint32_t writes)
{
    struct kernel_race_detector *d = detector;
    d->steps += ACCESS_STEPS;
    for (uint32_t i = 0; size && i < d->count; i++) {
        const struct kernel_race_region *r = &d->regions[i];
        const uint64_t start = (uintptr_t)at - (uintptr_t)r->bytes;
        if (!d->forgives && r->length && -start - 1 < UNGUARDED)
            report(d, KERNEL_RACE_BEFORE, i, start, d->turn, d->turn);
        if (start >= r->length || !r->granule) continue;
        const uint32_t shift = (uint32_t)__builtin_ctz(r->granule);
        for (uint64_t offset = start >> shift << shift; offset < start + size && offset < r->length;
             offset += r->granule) {
            struct kernel_race_history *h = &r->histories[offset >> shift];
            bool *is_used = &r->used_pages[(offset >> shift) * sizeof *h / PAGE];
            if (!*is_used) d->steps += PAGE_STEPS;
            *is_used = true;
            if (h->writer == d->turn) continue;
            if (writes)
                note_write(d, i, offset, h);
            else if (h->changed)
                report(d, KERNEL_RACE_READS, i, offset, h->writer, d->turn);
            else if (!h->reader)
                h->reader = d->turn;
        }
    }
}

// With the marks of their used pages, which follow them.
static uint64_t histories_size(const struct kernel_race_region *r)
{
    const uint64_t size = r->length / r->granule * sizeof *r->histories;
    return size + roundup(howmany(size, PAGE), sizeof *r->histories);
}

bool kernel_race_detector_open(struct kernel_race_detector *d)
{
    // Few pages of the histories are used. As private memory all would count towards a sandbox's limit of data, and
    // Linux would grant them beyond it, but refuse every later allocation.
    struct rlimit limit;
    const bool is_data_limited = !getrlimit(RLIMIT_DATA, &limit) && limit.rlim_cur != RLIM_INFINITY;
    d->turn = 1;
    detector = d;
    kernel_cpu_tracer = note_access;
    for (struct kernel_race_region *r = d->regions; r < d->regions + d->count; r++) {
        if (!r->granule) continue;
        r->histories = kernel_memory_map(histories_size(r), is_data_limited);
        if (!r->histories) return false;
        r->used_pages = (bool *)(r->histories + r->length / r->granule);
        const uintptr_t lead = (uintptr_t)r->histories % (uintptr_t)getpagesize();
        (void)madvise((uint8_t *)r->histories - lead, lead + histories_size(r), MADV_NOHUGEPAGE);  // only smaller
    }
    return true;
}

// Only now is it known what the block leaves. Writing the bits that are there already disturbs nobody.
void kernel_race_detector_end_turn(struct kernel_race_detector *d)
{
    for (size_t k = d->turn_begins; k < d->write_count; k++) {
        const struct kernel_race_write *w = &d->writes[k];
        const struct kernel_race_region *r = &d->regions[w->region];
        if (memcmp(&w->bits, r->bytes + w->offset, r->granule) == 0) continue;
        const bool has_reader = w->history.reader && w->history.reader != d->turn;
        if (w->history.writer)
            d->report(d->context, &(struct kernel_race){KERNEL_RACE_WRITES, w->region, w->offset,
                                                        w->history.writer - 1u, d->turn - 1, has_reader});
        else if (has_reader)
            report(d, KERNEL_RACE_READS, w->region, w->offset, d->turn, w->history.reader);
        r->histories[w->offset / r->granule].changed = true;
    }
    d->turn_begins = d->write_count = d->undoes ? d->write_count : 0;
    d->turn++;
}

void kernel_race_detector_undo(struct kernel_race_detector *d)
{
    while (d->write_count) {
        const struct kernel_race_write *w = &d->writes[--d->write_count];
        const struct kernel_race_region *r = &d->regions[w->region];
        memcpy(r->bytes + w->offset, &w->bits, r->granule);
    }
}

void kernel_race_detector_close(struct kernel_race_detector *d)
{
    kernel_cpu_tracer = NULL;
    detector = NULL;
    for (const struct kernel_race_region *r = d->regions; r < d->regions + d->count; r++)
        if (r->histories) kernel_memory_unmap(r->histories, histories_size(r));
    free(d->writes);
}

void kernel_race_describe(const struct kernel_race *race, uint32_t writing_block, uint32_t other_block,
                          const char *place, char text[KERNEL_WHY_SIZE])
{
    if (race->kind == KERNEL_RACE_READS)
        snprintf(text, KERNEL_WHY_SIZE,
                 "a race: block %u reads %s, which block %u writes: read one array, and write another", other_block,
                 place, writing_block);
    else
        snprintf(text, KERNEL_WHY_SIZE, "a race: block %u and block %u give %s different values", writing_block,
                 other_block, place);
}
