// Detector of the pages that this process has written, also by system calls. Linux 6.7 and later note the first write
// to a protected page without stopping the writer, and a scan protects the page again in the same step. So no write of
// another thread is missed. One thread at a time.
#ifndef HIP_TOOLKIT_WRITTEN_PAGES_H
#define HIP_TOOLKIT_WRITTEN_PAGES_H

#include <stdbool.h>
#include <stdint.h>

enum { WRITTEN_RUNS_MAX = 128 };

struct written_pages {
    uint64_t next, end;  // the addresses that are left to scan; the caller sets both
    uint32_t count;
    struct written_run {
        uint64_t begin, end, categories;
    } runs[WRITTEN_RUNS_MAX];
};

// For private pages, until they are unmapped. False: the system doesn't offer or allow it.
bool written_pages_watch(const uint8_t *begin, const uint8_t *end);
// Takes the next runs of pages that were written since their last scan, or never scanned. If the system fails, all
// pages count as written.
void written_pages_scan(struct written_pages *w);

#endif
