#include "node/home/run_journal.h"

#include "core/signed.h"
#include "runs/job.h"
#include "node/home/old_decisions.h"

enum { TRIM_FROM_BYTES = 1 << 20, TRIES = 8 };

struct shorten {
    const struct home *home;
    const struct core_hash *run;
    uint64_t count;              // number of records so far
    uint64_t base, base_height;  // number of the last base, counted from 1; 0: none
    uint64_t commit, command;    // numbers of the last ones
    uint64_t decided;            // last decided height
    uint64_t spare;              // bytes that can be removed
    uint64_t stored;             // height of the last old decision
    struct old_block block;
    enum core_err err;
};

static void journal_path(const struct home *home, const struct core_hash *run, char path[HOME_PATH_SIZE + 256])
{
    char name[RUN_FILE_NAME];
    run_file_name(name, run, "journal");
    home_file(home, name, path);
}

static uint64_t height_of(struct slice payload)
{
    struct reader r = reader_over(payload.data, payload.size);
    (void)read_hash(&r);
    return read_u64(&r);
}

static bool note_record(void *context, uint32_t kind, struct slice payload)
{
    struct shorten *s = context;
    s->count++;
    if (kind == RUN_PERSIST_BASE) {
        s->base = s->count;
        s->base_height = height_of(payload);
    }
    if (kind == RUN_PERSIST_COMMIT) s->commit = s->count;
    if (kind == RUN_PERSIST_COMMAND) s->command = s->count;
    if (kind == RUN_PERSIST_DECISION) s->decided = height_of(payload);
    if (kind == RUN_PERSIST_COMMIT || kind == RUN_PERSIST_VOTE) s->spare += payload.size;
    return true;
}

static bool move(void *context, uint32_t kind, struct slice payload)
{
    struct shorten *s = context;
    if (++s->count == s->base) return false;
    if (kind != RUN_PERSIST_DECISION) return true;
    struct reader r = reader_over(payload.data, payload.size);
    (void)read_hash(&r);
    const uint64_t height = read_u64(&r);
    const struct slice value = read_slice(&r, LEDGER_VALUE_LIMIT);
    const struct slice certificate = read_slice(&r, LEDGER_CERTIFICATE_LIMIT);
    if (height <= s->stored) return true;  // written twice, or moved before a crash
    if (s->block.count && (s->block.size >= OLD_BLOCK_BYTES || s->block.count == OLD_BLOCK_COUNT))
        s->err = old_block_write(&s->block, s->home, s->run);
    if (!s->err) s->err = old_block_add(&s->block, height, value, certificate);
    s->stored = height;
    return !s->err;
}

static bool keeps(void *context, uint32_t kind, struct slice payload)
{
    struct shorten *s = context;
    const uint64_t number = ++s->count;
    switch (kind) {
    case RUN_PERSIST_SPEC: return true;
    case RUN_PERSIST_COMMIT: return number == s->commit;
    case RUN_PERSIST_COMMAND: return number == s->command;
    case RUN_PERSIST_VOTE: return number > s->base && height_of(payload) >= s->decided;
    default: return number >= s->base;
    }
}

enum core_err run_journal_shorten(struct journal *j, const struct home *home, const struct core_hash *run, bool *usable)
{
    enum { KEPT_BEFORE = 4 };  // description, commit and command may stand before a base that was already processed
    char path[HOME_PATH_SIZE + 256];
    struct shorten s = {.home = home, .run = run};
    uint64_t at = 0;
    *usable = true;
    journal_path(home, run, path);
    enum core_err err = journal_read(path, &at, note_record, &s);
    if (err || (s.base <= KEPT_BEFORE && s.spare < TRIM_FROM_BYTES)) return err;
    if (s.base) {
        at = s.count = 0;
        s.stored = old_decisions_last(home, run);
        err = journal_read(path, &at, move, &s);
        if (!err) err = s.err ? s.err : old_block_write(&s.block, home, run);
        old_block_free(&s.block);
        if (err) return err;
    }
    const uint64_t before = j->size;
    s.count = 0;
    err = journal_rewrite(j, path, keeps, &s);
    // The new file is in use, but a crash of the machine could restore the old one, without later records.
    *usable = !err || j->size == before;
    return err;
}

// ---- all of them ----

struct each {
    uint64_t height;  // the last height passed on
    bool gap, ended;
    bool (*each)(void *context, uint64_t height, struct slice value, struct slice certificate);
    void *context;
};

static bool pass_decision(void *context, uint32_t kind, struct slice payload)
{
    struct each *e = context;
    if (kind != RUN_PERSIST_DECISION) return true;
    struct reader r = reader_over(payload.data, payload.size);
    (void)read_hash(&r);
    const uint64_t height = read_u64(&r);
    const struct slice value = read_slice(&r, LEDGER_VALUE_LIMIT);
    const struct slice certificate = read_slice(&r, LEDGER_CERTIFICATE_LIMIT);
    if (r.failed || height <= e->height) return true;
    e->gap = height > e->height + 1;
    if (e->gap) return false;
    e->height = height;
    e->ended = !e->each(e->context, height, value, certificate);
    return !e->ended;
}

enum core_err run_decisions_each(const struct home *home, const struct core_hash *run, uint64_t from,
                                 bool (*each)(void *context, uint64_t height, struct slice value,
                                              struct slice certificate),
                                 void *context)
{
    char path[HOME_PATH_SIZE + 256];
    struct each e = {.height = from - 1, .each = each, .context = context};
    struct old_decisions old = {0};
    struct slice value, certificate;
    enum core_err err = CORE_ERR_OK;
    journal_path(home, run, path);
    // Decisions removed from the journal during the reading are among the old ones now.
    for (int i = 0; i < TRIES && !err && !e.ended && (i == 0 || e.gap); i++) {
        uint64_t at = 0;
        e.gap = false;
        while (!e.ended && old_decisions_read(&old, home, run, e.height + 1, &value, &certificate))
            e.ended = !each(context, ++e.height, value, certificate);
        if (!e.ended) err = journal_read(path, &at, pass_decision, &e);
    }
    old_decisions_free(&old);
    return err ? err : e.gap && !e.ended ? CORE_ERR_TRUNCATED : CORE_ERR_OK;
}
