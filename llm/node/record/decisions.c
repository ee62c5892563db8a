#include "llm/node/record/decisions.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node/home/run_journal.h"

struct gathering {
    struct record *record;
    uint32_t room;
    FILE *file;
    size_t size;
    enum core_err err;
};

static FILE *nameless(const struct home *home)
{
    char path[HOME_PATH_SIZE + 256];
    home_file(home, "runs", path);
    int fd = open(path, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0) {  // the file system doesn't support unnamed files
        home_file(home, "runs/record-XXXXXX", path);
        fd = mkostemp(path, O_CLOEXEC);
        if (fd >= 0) unlink(path);
    }
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w+");
    if (!file && fd >= 0) close(fd);
    return file;
}

static bool grow(struct gathering *g)
{
    struct record *r = g->record;
    if (r->count < g->room) return true;
    if (g->room > UINT32_MAX / 2) return false;
    const uint32_t room = g->room ? 2 * g->room : 256;
    struct slice *values = realloc(r->values, room * sizeof *values);
    if (values) r->values = values;
    struct slice *certificates = values ? realloc(r->certificates, room * sizeof *certificates) : NULL;
    if (certificates) r->certificates = certificates;
    if (certificates) g->room = room;
    return certificates != NULL;
}

static bool put(struct gathering *g, struct slice *view, struct slice bytes)
{
    *view = (struct slice){NULL, bytes.size};
    g->size += bytes.size;
    return bytes.size == 0 || fwrite(bytes.data, bytes.size, 1, g->file) == 1;
}

static bool take_decision(void *context, uint64_t height, struct slice value, struct slice certificate)
{
    struct gathering *g = context;
    struct record *r = g->record;
    (void)height;
    if (!grow(g)) {
        g->err = CORE_ERR_NO_MEMORY;
    } else if (!put(g, &r->values[r->count], value) || !put(g, &r->certificates[r->count], certificate)) {
        g->err = core_error_from_errno(errno);
    } else {
        r->count++;
    }
    return !g->err;
}

// Sets the views, which follow each other in the file.
static void place(struct record *r, const uint8_t *at)
{
    for (uint32_t i = 1; i < r->count; i++) {
        r->values[i].data = at;
        at += r->values[i].size;
        r->certificates[i].data = at;
        at += r->certificates[i].size;
    }
}

enum core_err record_decisions_open(struct record_decisions *d, const struct home *home, const struct core_hash *run,
                                    struct slice description, struct record *r)
{
    struct gathering g = {.record = r};
    *d = (struct record_decisions){0};
    r->count = 0;
    if (!grow(&g)) return CORE_ERR_NO_MEMORY;
    r->values[0] = description;
    r->certificates[0] = (struct slice){0};
    r->count = 1;
    g.file = nameless(home);
    if (!g.file) return core_error_from_errno(errno);
    enum core_err err = run_decisions_each(home, run, 1, take_decision, &g);
    if (!err) err = g.err;
    if (!err && fflush(g.file)) err = core_error_from_errno(errno);
    if (!err && g.size) {
        void *map = mmap(NULL, g.size, PROT_READ, MAP_SHARED, fileno(g.file), 0);
        if (map == MAP_FAILED)
            err = core_error_from_errno(errno);
        else
            *d = (struct record_decisions){map, g.size};
    }
    fclose(g.file);
    if (!err) place(r, d->map);
    return err;
}

void record_decisions_close(struct record_decisions *d)
{
    if (d->map) munmap(d->map, d->size);
    *d = (struct record_decisions){0};
}
