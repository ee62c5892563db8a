// Replay of a run's lasting records: to wake a resting run, and for a member that catches up.
#include <stdlib.h>
#include <string.h>

#include "runs/job.h"
#include "node/runs/run_folders.h"
#include "node/runtime.h"

struct reading {
    const struct core_hash *run;
    uint64_t from, height;  // first wanted height; last one passed on or skipped
    bool (*record)(void *to, uint32_t kind, struct slice payload);
    void *to;
};

bool run_record_lasts(void *unused, uint32_t kind, struct slice payload)
{
    (void)unused, (void)payload;
    return kind == RUN_PERSIST_SPEC || kind == RUN_PERSIST_DECISION || kind == RUN_PERSIST_EVIDENCE ||
           kind == RUN_PERSIST_BASE || kind == RUN_PERSIST_FAILURE || kind == RUN_PERSIST_LEARNED;
}

static bool read_one(void *context, uint32_t kind, struct slice payload)
{
    struct reading *r = context;
    const bool decision = kind == RUN_PERSIST_DECISION;
    if (payload.size < CORE_HASH_SIZE || memcmp(payload.data, r->run->bytes, CORE_HASH_SIZE)) return false;
    if (!run_record_lasts(NULL, kind, payload)) return true;
    struct reader in = reader_over(payload.data + CORE_HASH_SIZE, payload.size - CORE_HASH_SIZE);
    const uint64_t height = decision ? read_u64(&in) : 0;
    if ((decision ? height >= r->from : !r->from) && !r->record(r->to, kind, payload)) return false;
    if (decision) r->height = height;
    return true;
}

// Passes on old decisions that left the journal earlier. Returns the height after them; 0: no more are wanted.
static uint64_t tell_old(struct run_folders *all, const struct core_hash *run, uint64_t from,
                         bool (*record)(void *to, uint32_t kind, struct slice payload), void *to)
{
    enum { SIZE = CORE_HASH_SIZE + 8 + 4 + LEDGER_VALUE_LIMIT + 4 + LEDGER_CERTIFICATE_LIMIT };
    struct slice value, certificate;
    uint8_t *bytes = NULL;
    bool more = true;
    for (; more && old_decisions_read(&all->old, &all->rt->home, run, from, &value, &certificate); from++) {
        if (!bytes && !(bytes = malloc(SIZE))) return 0;
        struct writer w = writer_over(bytes, SIZE);
        write_hash(&w, run);
        write_u64(&w, from);
        write_slice(&w, value);
        write_slice(&w, certificate);
        more = !w.overflowed && record(to, RUN_PERSIST_DECISION, (struct slice){bytes, w.size});
    }
    free(bytes);
    return more ? from : 0;
}

void run_folders_replay(struct run_folders *all, const struct core_hash *run, uint64_t from,
                        bool (*record)(void *to, uint32_t kind, struct slice payload), void *to)
{
    runtime_on_loop(all->rt);
    char name[RUN_FILE_NAME], path[HOME_PATH_SIZE + 256];
    run_file_name(name, run, "journal");
    home_file(&all->rt->home, name, path);
    // A member that catches up asks for the decisions after the last answer.
    if (from > 0 && !(from = tell_old(all, run, from, record, to))) return;
    const bool goes_on = from > 0 && all->read.height == from && hash_equal(&all->read.run, run);
    uint64_t at = goes_on ? all->read.at : 0;
    struct reading reading = {.run = run, .from = from, .height = goes_on ? from - 1 : 0, .record = record, .to = to};
    if (journal_read(path, &at, read_one, &reading)) return;
    all->read.run = *run;
    all->read.height = reading.height + 1;
    all->read.at = at;
}
