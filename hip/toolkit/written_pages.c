// The numbers and structs are those of Linux's userfaultfd and PAGEMAP_SCAN, which older systems' headers lack.
#include "hip/toolkit/written_pages.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum {
    USER_MODE_ONLY = 1,  // needs no privilege
    FAULTS_API = 0xaa,
    PROTECTS_UNPOPULATED = 1 << 13,
    PROTECTS_WITHOUT_WAITING = 1 << 15,
    MODE_PROTECT = 2,
    SCAN_PROTECTS = 1,
    SCAN_CHECKS_MODE = 2,
    CATEGORY_WRITTEN = 2,
};

struct handshake {
    uint64_t api, features, requests;
};

struct registration {
    uint64_t begin, size, mode, requests;
};

struct scan {
    uint64_t size, flags, begin, end, reached, runs, room, most_pages, inverted, required, any_of, returned;
};

static int faults = -1, page_map = -1;

static bool open_files(void)
{
    static bool was_tried;
    struct handshake wish = {FAULTS_API, PROTECTS_UNPOPULATED | PROTECTS_WITHOUT_WAITING, 0};
    if (was_tried) return page_map >= 0;
    was_tried = true;
    faults = (int)syscall(SYS_userfaultfd, O_CLOEXEC | USER_MODE_ONLY);
    if (faults >= 0 && !syscall(SYS_ioctl, faults, _IOWR(FAULTS_API, 0x3f, struct handshake), &wish))
        page_map = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    if (faults >= 0 && page_map < 0) close(faults);
    return page_map >= 0;
}

bool written_pages_watch(const uint8_t *begin, const uint8_t *end)
{
    struct registration range = {(uintptr_t)begin, (uint64_t)(end - begin), MODE_PROTECT, 0};
    return open_files() && !syscall(SYS_ioctl, faults, _IOWR(FAULTS_API, 0, struct registration), &range);
}

void written_pages_scan(struct written_pages *w)
{
    struct scan s = {.size = sizeof s,
                     .flags = SCAN_PROTECTS | SCAN_CHECKS_MODE,
                     .begin = w->next,
                     .end = w->end,
                     .runs = (uintptr_t)w->runs,
                     .room = WRITTEN_RUNS_MAX,
                     .required = CATEGORY_WRITTEN,
                     .returned = CATEGORY_WRITTEN};
    const long count = syscall(SYS_ioctl, page_map, _IOWR('f', 16, struct scan), &s);
    const bool has_failed = count < 0 || s.reached <= w->next;
    if (has_failed) w->runs[0] = (struct written_run){w->next, w->end, CATEGORY_WRITTEN};
    w->count = has_failed ? 1 : (uint32_t)count;
    w->next = has_failed ? w->end : s.reached;
}
