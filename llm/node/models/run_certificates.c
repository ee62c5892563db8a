#include "llm/node/models/run_certificates.h"

#include "core/signed.h"
#include "runs/train/cut.h"
#include "runs/train/manifest.h"
#include "runs/ledger/consensus.h"
#include "mesh/identity/certificate.h"
#include "node/home/journal.h"

enum { RECORD_CERTIFICATE = 1 };

struct wanted {
    struct core_id ids[RUN_MEMBERS_MAX + 1];
    uint32_t count;
};

static void path_of(const struct home *home, const struct core_hash *run, char path[HOME_PATH_SIZE + 256])
{
    char name[RUN_FILE_NAME];
    run_file_name(name, run, "certificates");
    home_file(home, name, path);
}

static void strike(void *context, uint32_t kind, struct slice payload)
{
    struct wanted *w = context;
    struct certificate c;
    if (kind != RECORD_CERTIFICATE || certificate_decode(payload, &c)) return;
    for (uint32_t i = w->count; i-- > 0;)
        if (id_equal(&w->ids[i], &c.key)) w->ids[i] = w->ids[--w->count];
}

// True: all are kept.
static bool keep(const struct run_certificates *c, struct wanted *w)
{
    char path[HOME_PATH_SIZE + 256];
    struct journal file;
    path_of(c->home, c->run, path);
    if (journal_open(&file, path, strike, w)) return false;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < w->count; i++) {
        struct gossip_member m;
        kept += gossip_member_find(c->gossip, &w->ids[i], &m) &&
                !journal_append_unsynced(&file, RECORD_CERTIFICATE, m.certificate);
    }
    const bool durable = !kept || journal_sync(&file) == CORE_ERR_OK;
    journal_close(&file);
    return durable && kept == w->count;
}

void run_certificates_keep(const struct run_certificates *c, struct slice payload)
{
    struct reader r = reader_over(payload.data, payload.size);
    struct wanted w = {0};
    struct manifest m;
    (void)read_hash(&r);
    (void)read_u64(&r);
    const struct slice value = read_slice(&r, LEDGER_VALUE_LIMIT);
    if (r.failed) return;
    if (hash_is_zero(c->certified)) {
        w.ids[w.count++] = c->spec->creator;
        for (uint32_t i = 0; i < c->spec->member_count; i++)
            if (!id_equal(&c->spec->members[i].id, &c->spec->creator)) w.ids[w.count++] = c->spec->members[i].id;
        (void)keep(c, &w);
    }
    if (value_kind_of(value) != VALUE_MANIFEST || manifest_decode(value, &m)) return;
    for (w.count = 0; w.count < m.member_count; w.count++) w.ids[w.count] = m.members[w.count].id;
    const struct core_hash members = hash_bytes(w.ids, w.count * sizeof *w.ids);
    if (!hash_equal(&members, c->certified) && keep(c, &w)) *c->certified = members;
}

struct reading {
    struct writer *out;
    size_t size;
};

static bool pass(void *context, uint32_t kind, struct slice payload)
{
    struct reading *r = context;
    if (kind != RECORD_CERTIFICATE) return true;
    r->size += 4 + payload.size;
    if (r->out) write_slice(r->out, payload);
    return true;
}

size_t run_certificates_read(const struct home *home, const struct core_hash *run, struct writer *out)
{
    char path[HOME_PATH_SIZE + 256];
    struct reading r = {.out = out};
    uint64_t at = 0;
    path_of(home, run, path);
    const enum core_err err = journal_read(path, &at, pass, &r);
    return err == CORE_ERR_NOT_FOUND ? 0 : r.size;  // older programs kept none
}
