// counted, kind 1: hash run, u8 kinds, then for each member id, u64 units, u64 parts gave, own, took, and for each kind
// the same three. Kind 2, the sum of many runs: u32 runs, u8 kinds, members as before; it may take several records.
// A run's credits: u8 version 1, u64 height up to which it is counted, the kind's note about earlier decisions
// (credit_rules.note), u8 kinds, the members as above. Little-endian.
#include "node/runs/credits.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/key_map.h"
#include "node/driver.h"
#include "node/home/journal.h"
#include "node/home/run_journal.h"
#include "runs/job.h"

enum {
    NOTE_VERSION = 1,
    NOTE_HEIGHTS = 2048,  // so many heights are read again, rather than writing a note
    NOTE_LIMIT = 16 << 20,
    MEMBER_SIZE = CORE_ID_SIZE + 8 * (4 + 3 * CREDIT_KINDS),
};

static const char note_name[] = "credits";

const char *const credit_kind_names[CREDIT_SCRIPTS] = {
    [CREDIT_TRAINING] = "training", [CREDIT_ADAPTERS] = "adapters", [CREDIT_AUDITS] = "audits"};

void credits_free(struct credits *c)
{
    free(c->members);
    *c = (struct credits){0};
}

struct credit *credits_of(struct credits *c, const struct core_id *id)
{
    uint32_t from = 0, to = c->count;
    while (from < to) {
        const uint32_t middle = from + (to - from) / 2;
        const int order = memcmp(c->members[middle].id.bytes, id->bytes, CORE_ID_SIZE);
        if (order == 0) return &c->members[middle];
        if (order < 0)
            from = middle + 1;
        else
            to = middle;
    }
    if (c->count == c->room) {
        c->room = c->room ? 2 * c->room : 16;
        c->members = realloc(c->members, c->room * sizeof *c->members);
        check(c->members);
    }
    memmove(&c->members[from + 1], &c->members[from], (c->count++ - from) * sizeof *c->members);
    c->members[from] = (struct credit){.id = *id};
    return &c->members[from];
}

// ---- one run ----

struct reading {
    struct credits *credits;
    const struct credit_rules *rules;  // rules of its kind
    void *own;                         // state created by credit_rules.open
    struct slice description;          // malloc'd
    uint64_t height, noted;            // last height read; height of the note
    uint8_t *note_bytes;
    size_t note_size;
    enum core_err err;
};

// ---- notes about long runs ----

static void write_members(struct writer *w, const struct credits *c)
{
    for (uint32_t i = 0; i < c->count; i++) {
        const struct credit *m = &c->members[i];
        write_id(w, &m->id);
        write_u64(w, m->units);
        write_u64(w, m->parts.gave);
        write_u64(w, m->parts.own);
        write_u64(w, m->parts.took);
        for (int k = 0; k < CREDIT_KINDS; k++) {
            write_u64(w, m->gave[k]);
            write_u64(w, m->own[k]);
            write_u64(w, m->took[k]);
        }
    }
}

static void add_members(struct reader *r, uint32_t kinds, struct credits *c)
{
    while (r->at < r->size && !r->failed) {
        const struct core_id id = read_id(r);
        struct credit *m = credits_of(c, &id);
        m->units += read_u64(r);
        m->parts.gave += read_u64(r);
        m->parts.own += read_u64(r);
        m->parts.took += read_u64(r);
        for (uint32_t i = 0; i < kinds; i++) {
            m->gave[i] += read_u64(r);
            m->own[i] += read_u64(r);
            m->took[i] += read_u64(r);
        }
    }
}

// After `value`, no earlier decision is needed.
static void note(struct reading *r, struct slice value)
{
    const size_t size = 64 + value.size + r->rules->note_size(r->own) + (size_t)r->credits->count * MEMBER_SIZE;
    uint8_t *bytes = realloc(r->note_bytes, size);
    if (!bytes) return;
    struct writer w = writer_over(bytes, size);
    write_u8(&w, NOTE_VERSION);
    write_u64(&w, r->height);
    r->rules->note(r->own, value, &w);
    write_u8(&w, CREDIT_KINDS);
    write_members(&w, r->credits);
    check(!w.overflowed);
    r->note_bytes = bytes;
    r->note_size = w.size;
    r->noted = r->height;
}

static void keep_note(const struct reading *r, const struct home *home, const struct core_hash *run)
{
    static pthread_mutex_t one_at_a_time = PTHREAD_MUTEX_INITIALIZER;
    char name[RUN_FILE_NAME];
    run_file_name(name, run, note_name);
    pthread_mutex_lock(&one_at_a_time);
    // Without the file the next count starts from the beginning.
    (void)!home_write(home, name, (struct slice){r->note_bytes, r->note_size});
    pthread_mutex_unlock(&one_at_a_time);
}

static bool read_note(struct reading *r, struct slice bytes)
{
    struct reader in = reader_over(bytes.data, bytes.size);
    const uint8_t version = read_u8(&in);
    const uint64_t height = read_u64(&in);
    if (in.failed || version != NOTE_VERSION || !r->rules->resume(r->own, &in)) return false;
    const uint8_t kinds = read_u8(&in);
    if (kinds > CREDIT_KINDS) return false;
    add_members(&in, kinds, r->credits);
    r->height = r->noted = height;
    return reader_finished(&in);
}

// Continues an earlier count of the run.
static void resume(struct reading *r, const struct home *home, const struct core_hash *run)
{
    char name[RUN_FILE_NAME];
    uint8_t *bytes;
    size_t size;
    run_file_name(name, run, note_name);
    if (home_read(home, name, NOTE_LIMIT, &bytes, &size)) return;
    if (!read_note(r, (struct slice){bytes, size})) {  // written by a later program, or damaged
        credits_free(r->credits);
        r->rules->close(r->own);
        r->height = r->noted = 0;
        r->own = r->rules->open(r->description, r->credits, &r->err);
    }
    free(bytes);
}

// ---- its decisions ----

struct description_of {
    const struct drivers *kinds;
    struct reading *reading;
};

static bool description(void *context, uint32_t kind, struct slice payload)
{
    const struct description_of *d = context;
    struct reading *r = d->reading;
    const struct slice rest = {payload.data + CORE_HASH_SIZE, payload.size - CORE_HASH_SIZE};
    if (kind != RUN_PERSIST_SPEC || payload.size <= CORE_HASH_SIZE) return false;
    for (uint32_t i = 0; i < d->kinds->count; i++) {
        const struct driver *row = d->kinds->rows[i];
        if (row->credits && job_kind_describes(row->kind, rest)) r->rules = row->credits;
    }
    uint8_t *copy = r->rules ? malloc(rest.size) : NULL;
    if (!copy) return false;
    memcpy(copy, rest.data, rest.size);
    r->description = (struct slice){copy, rest.size};
    r->own = r->rules->open(r->description, r->credits, &r->err);
    return false;
}

static bool decision(void *context, uint64_t height, struct slice value, struct slice certificate)
{
    struct reading *r = context;
    (void)certificate;
    r->height = height;
    if (r->rules->decided(r->own, value, &r->err) && !r->err && height >= r->noted + NOTE_HEIGHTS) note(r, value);
    return !r->err;
}

static void add_all(struct credits *to, const struct credits *from)
{
    for (uint32_t i = 0; i < from->count; i++) {
        const struct credit *m = &from->members[i];
        struct credit *sum = credits_of(to, &m->id);
        sum->units += m->units;
        sum->parts.gave += m->parts.gave;
        sum->parts.own += m->parts.own;
        sum->parts.took += m->parts.took;
        for (int k = 0; k < CREDIT_KINDS; k++) {
            sum->gave[k] += m->gave[k];
            sum->own[k] += m->own[k];
            sum->took[k] += m->took[k];
        }
    }
}

// Adds a run on disk. For a long one it reads only the decisions since the last count, whose result is in the run's
// folder, in the file `credits`. NOT_FOUND: the run was deleted; UNKNOWN_VERSION: it is neither a training run nor a
// task.
static enum core_err credits_add_run(struct credits *c, const struct drivers *kinds, const struct home *home,
                                     const struct core_hash *run)
{
    char name[RUN_FILE_NAME], path[HOME_PATH_SIZE + 256];
    uint64_t at = 0;
    struct credits one = {0};
    struct reading r = {.credits = &one, .err = CORE_ERR_UNKNOWN_VERSION};  // until its description has been read
    struct description_of d = {kinds, &r};
    run_file_name(name, run, "journal");
    home_file(home, name, path);
    enum core_err err = journal_read(path, &at, description, &d);
    if (!err && !r.err && r.rules->resume) resume(&r, home, run);
    if (!err && !r.err) err = run_decisions_each(home, run, r.height + 1, decision, &r);
    if (!err && !r.err && r.note_size) keep_note(&r, home, run);
    if (!err && !r.err) add_all(c, &one);
    if (r.own) r.rules->close(r.own);
    free((void *)(uintptr_t)r.description.data);
    free(r.note_bytes);
    credits_free(&one);
    if (err) return err;
    c->runs += !r.err;
    return r.err;
}

// ---- runs that were removed ----

enum {
    KEPT_RUN = 1,
    KEPT_SUM = 2,
    SUM_MEMBERS = 4096,  // in one record
    SUM_FROM = 128,      // records of single runs
};

static const char kept_name[] = "runs/counted";

struct keeping {
    struct credits *credits;
    const struct home *home;  // not NULL: runs whose journals are still there are skipped
    struct key_map seen;      // runs that were counted already
    enum core_err err;
};

// False: it was seen before.
static bool see(struct keeping *k, const struct core_hash *run)
{
    struct reader r = reader_over(run->bytes, sizeof run->bytes);
    const uint64_t key = read_u64(&r);
    if (key_map_find(&k->seen, key)) return false;
    if (!key_map_put(&k->seen, key, 0)) k->err = CORE_ERR_NO_MEMORY;
    return true;
}

static bool has_journal(const struct home *home, const struct core_hash *run)
{
    char name[RUN_FILE_NAME];
    run_file_name(name, run, "journal");
    return home_has(home, name);
}

static bool take_kept(void *context, uint32_t kind, struct slice payload)
{
    struct keeping *k = context;
    struct reader r = reader_over(payload.data, payload.size);
    if (kind != KEPT_RUN && kind != KEPT_SUM) return true;
    const struct core_hash run = kind == KEPT_RUN ? read_hash(&r) : (struct core_hash){0};
    const uint32_t runs = kind == KEPT_RUN ? 1 : read_u32(&r), kinds = read_u8(&r);
    if (r.failed || kinds > CREDIT_KINDS) return true;
    if (kind == KEPT_RUN && (!see(k, &run) || (k->home && has_journal(k->home, &run)))) return true;
    add_members(&r, kinds, k->credits);
    k->credits->runs += runs;
    return !k->err;
}

// Adds the saved credits, except for the `count` runs in `known`, whose journals are still here. Without `known` it
// looks for the journals. IO, NO_MEMORY.
static enum core_err credits_add_kept(struct credits *c, const struct home *home, const struct core_hash *known,
                                      uint32_t count)
{
    char path[HOME_PATH_SIZE + 256];
    uint64_t at = 0, salt;
    struct keeping k = {.credits = c, .home = known ? NULL : home};
    random_bytes(&salt, sizeof salt);
    key_map_open(&k.seen, salt);
    for (uint32_t i = 0; i < count; i++) (void)see(&k, &known[i]);
    home_file(home, kept_name, path);
    const enum core_err err = journal_read(path, &at, take_kept, &k);
    key_map_close(&k.seen);
    return k.err ? k.err : err == CORE_ERR_NOT_FOUND ? CORE_ERR_OK : err;
}

// Replaces all records by their sum. A run whose removal was interrupted is left out, since it will be saved again.
static enum core_err add_up(const struct home *home, const char *path)
{
    struct credits c = {0};
    enum core_err err = credits_add_kept(&c, home, NULL, 0);
    const size_t count = c.count / SUM_MEMBERS + 1, size = 5 * count + (size_t)c.count * MEMBER_SIZE;
    struct slice *records = calloc(count, sizeof *records);
    uint8_t *bytes = malloc(size);
    if (!err && (!records || !bytes)) err = CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(bytes, err ? 0 : size);
    for (uint32_t i = 0; i < count && !err; i++) {
        const uint32_t first = i * SUM_MEMBERS, left = c.count - first;
        const size_t from = w.size;
        write_u32(&w, i ? 0 : c.runs);
        write_u8(&w, CREDIT_KINDS);
        if (left)
            write_members(
                &w, &(struct credits){.members = c.members + first, .count = left < SUM_MEMBERS ? left : SUM_MEMBERS});
        records[i] = (struct slice){bytes + from, w.size - from};
    }
    if (!err) err = journal_replace(path, KEPT_SUM, records, count);
    free(bytes);
    free(records);
    credits_free(&c);
    return err;
}

static void count_single(void *count, uint32_t kind, struct slice payload)
{
    (void)payload;
    *(uint32_t *)count += kind == KEPT_RUN;
}

static enum core_err open_kept(struct journal *journal, const struct home *home)
{
    char path[HOME_PATH_SIZE + 256];
    uint32_t singles = 0;
    home_file(home, kept_name, path);
    enum core_err err = journal_open(journal, path, count_single, &singles);
    if (err || singles < SUM_FROM) return err;
    journal_close(journal);
    err = add_up(home, path);
    return err ? err : journal_open(journal, path, NULL, NULL);
}

static enum core_err keep_run(struct journal *journal, const struct home *home, const struct core_hash *run,
                              const struct credits *c)
{
    const size_t size = CORE_HASH_SIZE + 1 + (size_t)c->count * MEMBER_SIZE;
    enum core_err err = journal->fd < 0 ? open_kept(journal, home) : CORE_ERR_OK;
    uint8_t *bytes = err ? NULL : malloc(size);
    if (!bytes) return err ? err : CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(bytes, size);
    write_hash(&w, run);
    write_u8(&w, CREDIT_KINDS);
    write_members(&w, c);
    err = journal_append_unsynced(journal, KEPT_RUN, (struct slice){bytes, w.size});
    free(bytes);
    return err;
}

enum core_err credits_keep(const struct drivers *kinds, const struct home *home, const struct core_hash *runs,
                           uint32_t count)
{
    struct journal journal = {.fd = -1};
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < count && !err; i++) {
        struct credits c = {0};
        err = credits_add_run(&c, kinds, home, &runs[i]);
        if (!err) err = keep_run(&journal, home, &runs[i], &c);
        // Trying again wouldn't help, and the run would stay for ever.
        if (!core_error_is_shortage(err) && err != CORE_ERR_IO) err = CORE_ERR_OK;
        credits_free(&c);
    }
    if (!err && journal.fd >= 0) err = journal_sync(&journal);
    journal_close(&journal);
    return err;
}

enum core_err credits_count(struct credits *c, const struct drivers *kinds, const struct home *home,
                            const struct core_hash *runs, uint32_t count, const _Atomic bool *cancelled)
{
    enum core_err err = credits_add_kept(c, home, runs, count);
    for (uint32_t i = 0; i < count && !err && !*cancelled; i++) {
        err = credits_add_run(c, kinds, home, &runs[i]);
        // The run was removed meanwhile, or isn't a training run.
        if (err == CORE_ERR_NOT_FOUND || err == CORE_ERR_UNKNOWN_VERSION) err = CORE_ERR_OK;
    }
    return err;
}

// ---- standing of members ----

static double share(uint64_t gave, uint64_t took, uint64_t all)
{
    return all ? ((double)gave - (double)took) / (double)all : 0;
}

double credits_standing(const struct credits *c, const struct core_id *id)
{
    const struct credit *own = NULL;
    uint64_t operations = 0, parts = 0, gave = 0, took = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        const struct credit *m = &c->members[i];
        if (id_equal(&m->id, id)) own = m;
        parts += m->parts.gave;
        for (int k = 0; k < CREDIT_SCRIPTS; k++) operations += m->gave[k];
    }
    for (int k = 0; own && k < CREDIT_SCRIPTS; k++) {
        gave += own->gave[k];
        took += own->took[k];
    }
    return own ? share(gave, took, operations) + share(own->parts.gave, own->parts.took, parts) : 0;
}
