#include "tests/fake/program_kernel.h"

#include <errno.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

extern "C" {
#include "tests/fake/mapping.h"
}

// One thread runs at a time, so a lock that is taken has been left behind.
#define MYCEL_INLINE              static inline
#define MYCEL_ANY_LANE(condition) (condition)
#define MYCEL_TRY_LOCK(lock)      (*(lock) ? abort(), false : (*(lock) = 1, true))
#define MYCEL_UNLOCK(lock)        (*(lock) = 0)
#define MYCEL_FETCH(op, at, x)    ({ const double old = *(at); *(at) = old + (x); old; })
#include "hip/user/device/sums.inc"

enum { GAP = 64 << 10 };  // around each copy of a program's array
enum { SPANS_MAX = 4096 };

static const kernel_table *running;
static uintptr_t image_begin, image_size;
static unsigned launches, shared_used;

// A processor's image has its shared variables far apart, so each element gets its address at its first addition.
static unsigned find_shared_address(uintptr_t offset, uint32_t size)
{
    enum { PLACES = 1 << 18 };
    static struct {
        unsigned launch, address;
    } places[PLACES];
    auto &place = places[offset / sizeof(float) % PLACES];
    if (place.launch != launches) place = {launches, (shared_used += size) - size};
    return place.address;
}

void program_kernel_begin(const kernel_table *table, const void *image, size_t size)
{
    running = table;
    image_begin = (uintptr_t)image;
    image_size = size;
    launches++;
    shared_used = 0;
}

void program_kernel_add(void *element, double x, uint32_t size, uint32_t block)
{
    const uintptr_t offset = (uintptr_t)element - image_begin;
    const unsigned address = offset < image_size ? find_shared_address(offset, size) : 0;
    if (size == sizeof(float))
        mycel_add_to_sum(running, (float *)element, x, offset < image_size, address, block);
    else
        mycel_add_to_sum(running, (double *)element, x, offset < image_size, address, block);
}

void program_kernel_end_sums(const uint64_t *values)
{
    mycel_end_sums(running, values[0], values[1], values[2], 0, 1);
}

// Between a row's copy, with its gaps, and the program's addresses. A sparse copy lacks some pages.
static void move_row(const kernel_table_row *row, bool to_copy)
{
    const uintptr_t page = (uintptr_t)getpagesize();
    const uintptr_t begin = MAX(row->low, row->begin - GAP), end = MIN(row->high, row->end + GAP);
    if (!to_copy && mprotect((void *)(begin & -page), end - (begin & -page), PROT_READ | PROT_WRITE)) abort();
    for (uintptr_t at = begin, size; at < end; at += size) {
        void *own = (void *)at, *copy = (void *)(at + row->shift);
        size = MIN(end - at, page - (uintptr_t)copy % page);
        if (mapping_allows(copy, size)) memcpy(to_copy ? copy : own, to_copy ? own : copy, size);
    }
}

// ---- hiding the host's data in the child ----

struct span {
    uintptr_t begin, end;
};

static bool contains(span s, const void *address)
{
    return (uintptr_t)address >= s.begin && (uintptr_t)address < s.end;
}

static bool is_needed(span s, const kernel_table *table, const void *stacks)
{
    const kernel_table_row *rows = (const kernel_table_row *)(table + 1);
    for (const kernel_table_row *r = rows; r < rows + table->row_count; r++)
        if (r->begin < s.end && s.begin < r->end) return true;
    if (image_begin < s.end && s.begin < image_begin + image_size) return true;
    return contains(s, stacks) || contains(s, __builtin_frame_address(0)) || contains(s, &errno);
}

static int find_library(dl_phdr_info *library, size_t, void *wanted)
{
    const span s = *(const span *)wanted;
    for (int i = 0; *library->dlpi_name && i < library->dlpi_phnum; i++) {
        const uintptr_t begin = library->dlpi_addr + library->dlpi_phdr[i].p_vaddr;
        if (begin < s.end && s.begin < begin + library->dlpi_phdr[i].p_memsz) return 1;
    }
    return 0;
}

// The private, writable mappings, but those of shared libraries. Device memory is shared.
static size_t list_host_data(span spans[SPANS_MAX])
{
    size_t count = 0;
    FILE *maps = fopen("/proc/self/maps", "re");
    for (char line[4096], *at; maps && count < SPANS_MAX && fgets(line, sizeof line, maps);) {
        span s = {strtoul(line, &at, 16), strtoul(at + 1, &at, 16)};
        if (!strncmp(at, " rw-p", 5) && !dl_iterate_phdr(find_library, &s)) spans[count++] = s;
    }
    if (maps) fclose(maps);
    return count;
}

// Another thread may have unmapped some of them before the fork.
static void protect_host_data(const span *spans, size_t count, const kernel_table *table, const void *stacks, int rights)
{
    for (const span *s = spans; s < spans + count; s++)
        if (!is_needed(*s, table, stacks)) (void)mprotect((void *)s->begin, s->end - s->begin, rights);
}

// The program may reap children, or ignore them, so the result comes through a pipe.
bool program_kernel_run_translated(const kernel_table *table, const void *stacks, bool (*run)(void))
{
    static span spans[SPANS_MAX];
    const kernel_table_row *rows = (const kernel_table_row *)(table + 1);
    const size_t count = list_host_data(spans);
    bool has_run = false;
    int ends[2];
    if (pipe(ends)) abort();
    const pid_t child = fork();
    if (child < 0) abort();
    if (!child) {
        for (uint64_t k = 0; k < table->row_count; k++) move_row(&rows[k], false);
        protect_host_data(spans, count, table, stacks, PROT_NONE);
        has_run = run();
        protect_host_data(spans, count, table, stacks, PROT_READ | PROT_WRITE);
        for (uint64_t k = 0; k < table->row_count; k++) move_row(&rows[k], true);
        _exit(write(ends[1], &has_run, sizeof has_run) < 0);
    }
    close(ends[1]);
    while (read(ends[0], &has_run, sizeof has_run) < 0 && errno == EINTR) continue;
    close(ends[0]);
    waitpid(child, nullptr, 0);
    return has_run;
}
