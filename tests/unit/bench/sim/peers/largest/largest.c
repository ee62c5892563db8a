#include "largest.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/description.h"

enum { VALUE_VERSION = 1, SAY_MS = 1000, WAIT_MS = 3000, VALUE_LIMIT = 32 + RUN_MEMBERS_MAX * (1 + CORE_SIG_SIZE) };

static const char domain[] = "largest number";

struct largest {
    struct job *job;  // first
    struct largest_spec spec;
    bool here[RUN_MEMBERS_MAX];  // at this height, by index
    struct core_sig words[RUN_MEMBERS_MAX];
    uint64_t since_ms, say_ms, wake_ms;
    enum run_state state;
};

// ---- numbers ----

struct core_sig largest_sign(const struct core_key *key, const struct core_hash *run, uint64_t height)
{
    uint8_t bytes[CORE_HASH_SIZE + 8];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_hash(&w, run);
    write_u64(&w, height);
    return sign_make(key, domain, bytes, w.size);
}

static bool signed_by(const struct core_id *id, const struct core_hash *run, uint64_t height,
                      const struct core_sig *signature)
{
    uint8_t bytes[CORE_HASH_SIZE + 8];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_hash(&w, run);
    write_u64(&w, height);
    return sign_valid(id, domain, bytes, w.size, signature);
}

uint64_t largest_number(const struct core_sig *signature)
{
    const struct core_hash hash = hash_bytes(signature->bytes, sizeof signature->bytes);
    struct reader r = reader_over(hash.bytes, sizeof hash.bytes);
    return read_u64(&r);
}

// ---- the description ----

enum { FIELD_DRAWS = 1, FIELD_MODEL, FIELD_MEMBERS };

void largest_describe(struct writer *w, const struct largest_spec *spec, const struct core_key *creator,
                      struct core_hash *run)
{
    const struct description d = {
        .level = 1, .kind = LARGEST_KIND, .creator = creator->id, .created_ms = spec->created_ms};
    description_begin(w, &d);
    description_put_number(w, FIELD_DRAWS, spec->draws);
    description_put_number(w, FIELD_MODEL, spec->model);
    description_put(w, FIELD_MEMBERS,
                    (struct slice){spec->members[0].bytes, spec->member_count * sizeof spec->members[0]});
    description_end(w, creator, run);
}

static enum core_err read_spec(struct slice bytes, void *out, struct core_hash *run)
{
    struct largest_spec *spec = out;
    struct description d;
    uint16_t tag;
    struct slice value;
    *spec = (struct largest_spec){0};
    enum core_err err = description_read(bytes, &d, run);
    if (err) return err;
    spec->creator = d.creator;
    spec->created_ms = d.created_ms;
    while (description_field(&d, &tag, &value)) {
        if (tag == FIELD_DRAWS) {
            spec->draws = (uint32_t)description_number(&d, value);
        } else if (tag == FIELD_MODEL) {
            spec->model = (enum ledger_fault_model)description_number(&d, value);
        } else if (tag == FIELD_MEMBERS && value.size <= sizeof spec->members) {
            spec->member_count = (uint32_t)(value.size / sizeof spec->members[0]);
            memcpy(spec->members, value.data, value.size);
        } else {
            return CORE_ERR_UNKNOWN_VERSION;
        }
    }
    const bool sound = !d.fields.failed && spec->draws && spec->model <= LEDGER_BYZANTINE && spec->member_count;
    return sound ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

// ---- values ----

// Calls `each` for every number in it, whose signatures it may check.
static bool read_value(struct slice value, uint64_t *height, uint64_t *members, uint64_t *largest,
                       bool (*each)(const void *, uint64_t, uint32_t, const struct core_sig *), const void *context)
{
    struct reader r = reader_over(value.data, value.size);
    const uint8_t version = read_u8(&r);
    *height = read_u64(&r);
    const uint32_t count = read_u8(&r);
    *members = *largest = 0;
    for (uint32_t i = 0; i < count && !r.failed; i++) {
        const uint32_t index = read_u8(&r);
        struct core_sig signature;
        read_bytes(&r, signature.bytes, sizeof signature.bytes);
        if (r.failed || index >= RUN_MEMBERS_MAX || *members >> index) return false;  // ascending
        if (each && !each(context, *height, index, &signature)) return false;
        *members |= UINT64_C(1) << index;
        const uint64_t number = largest_number(&signature);
        if (number > *largest) *largest = number;
    }
    return version == VALUE_VERSION && read_u64(&r) == *largest && reader_finished(&r);
}

bool largest_value_read(struct slice value, uint64_t *height, uint64_t *members, uint64_t *largest)
{
    return read_value(value, height, members, largest, NULL, NULL);
}

static bool is_members(const void *context, uint64_t height, uint32_t index, const struct core_sig *signature)
{
    const struct largest *l = context;
    return index < l->spec.member_count && signed_by(&l->spec.members[index], &l->job->run, height, signature);
}

static bool follows(void *own, uint64_t height, struct slice value)
{
    const struct largest *l = own;
    uint64_t said, members, largest;
    return read_value(value, &said, &members, &largest, is_members, l) && said == height &&
           (uint32_t)__builtin_popcountll(members) >= chain_quorum(l->job->chain);
}

static enum consensus_validity judge(void *own, uint64_t height, struct slice value)
{
    return follows(own, height, value) ? CONSENSUS_VALID : CONSENSUS_INVALID;
}

static void offer(struct largest *l, uint64_t now_ms, struct outbox *out)
{
    uint8_t bytes[VALUE_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    uint64_t largest = 0;
    uint32_t count = 0;
    for (uint32_t i = 0; i < l->spec.member_count; i++) count += l->here[i];
    write_u8(&w, VALUE_VERSION);
    write_u64(&w, chain_height(l->job->chain));
    write_u8(&w, (uint8_t)count);
    for (uint32_t i = 0; i < l->spec.member_count; i++) {
        if (!l->here[i]) continue;
        write_u8(&w, (uint8_t)i);
        write_bytes(&w, l->words[i].bytes, CORE_SIG_SIZE);
        if (largest_number(&l->words[i]) > largest) largest = largest_number(&l->words[i]);
    }
    write_u64(&w, largest);
    check(!w.overflowed);
    chain_offer(l->job->chain, (struct slice){bytes, w.size}, now_ms, out);
}

// ---- words ----

static void tell(struct largest *l, uint32_t index, uint64_t now_ms, struct outbox *out)
{
    const uint64_t height = chain_height(l->job->chain);
    l->words[index] = largest_sign(l->job->options->key, &l->job->run, height);
    l->here[index] = true;
    l->say_ms = now_ms + SAY_MS;
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct statement statement = {
        .run = l->job->run, .place = height, .body = {l->words[index].bytes, sizeof l->words[index].bytes}};
    statement_encode(&w, &statement, l->job->options->key);
    check(!w.overflowed);
    outbox_cast(out, TOPIC_STATEMENT, (struct slice){bytes, w.size});
}

static void advance(void *own, uint64_t now_ms, struct outbox *out);

static void statement_heard(void *own, const struct statement *statement, uint64_t now_ms, struct outbox *out)
{
    struct largest *l = own;
    struct core_sig signature;
    if (statement->body.size != sizeof signature.bytes || statement->place != chain_height(l->job->chain)) return;
    memcpy(signature.bytes, statement->body.data, sizeof signature.bytes);
    for (uint32_t i = 0; i < l->spec.member_count; i++) {
        if (!id_equal(&l->spec.members[i], &statement->author) ||
            !signed_by(&statement->author, &l->job->run, statement->place, &signature))
            continue;
        l->here[i] = true;
        l->words[i] = signature;
    }
    advance(own, now_ms, out);
}

// ---- the job ----

static enum core_err open_job(struct job *job, uint64_t now_ms)
{
    struct largest *l = calloc(1, sizeof *l);
    if (!l) return CORE_ERR_NO_MEMORY;
    struct core_hash run;
    l->job = job;
    l->state = RUN_RUNNING;
    l->since_ms = now_ms;
    l->wake_ms = UINT64_MAX;
    job->own = l;
    enum core_err err = read_spec(job->description, &l->spec, &run);
    check(!err);
    job->model = l->spec.model;
    return CORE_ERR_OK;
}

static void genesis(void *own, uint64_t now_ms, struct outbox *out)
{
    struct largest *l = own;
    chain_enter(l->job->chain, l->spec.members, l->spec.member_count, false);
    chain_begin(l->job->chain, &l->job->run, now_ms, out);
}

static void decided(void *own, uint64_t height, struct slice value, const struct core_hash *hash, uint64_t now_ms,
                    struct outbox *out)
{
    (void)value, (void)hash, (void)out;
    struct largest *l = own;
    memset(l->here, 0, sizeof l->here);
    l->since_ms = now_ms;
    l->say_ms = 0;
    if (height < l->spec.draws) return;
    l->state = RUN_DONE;
    chain_enter(l->job->chain, l->spec.members, l->spec.member_count, true);
}

static void work(struct largest *l, uint64_t now_ms, struct outbox *out)
{
    uint32_t here = 0;
    bool all = true;
    for (uint32_t i = 0; i < l->spec.member_count; i++) {
        const struct core_id *id = &l->spec.members[i];
        if (id_equal(id, &l->job->options->key->id) && now_ms >= l->say_ms) tell(l, i, now_ms, out);
        here += l->here[i];
        all &= l->here[i] || chain_gone(l->job->chain, id);
    }
    const uint64_t late_ms = l->since_ms + WAIT_MS;
    l->wake_ms = l->say_ms;
    if (now_ms < late_ms && late_ms < l->wake_ms) l->wake_ms = late_ms;
    if (here >= chain_quorum(l->job->chain) && (all || now_ms >= late_ms) && !chain_offered(l->job->chain))
        offer(l, now_ms, out);
}

static void advance(void *own, uint64_t now_ms, struct outbox *out)
{
    struct largest *l = own;
    struct chain *chain = l->job->chain;
    uint64_t height;
    do {
        height = chain_height(chain);
        l->wake_ms = UINT64_MAX;
        if (chain_advance(chain, now_ms, out) && !chain_ended(chain) && chain_height(chain) == height)
            work(l, now_ms, out);
    } while (chain_height(chain) != height);
    chain_evidence_tell(chain, out);
}

static uint64_t next_ms(const void *own)
{
    return ((const struct largest *)own)->wake_ms;
}

static void look(const void *own, struct job_status *status)
{
    const struct largest *l = own;
    *status = (struct job_status){.state = l->state, .created_ms = l->spec.created_ms};
}

static uint32_t electorate(void *own, struct slice value, struct core_id members[LEDGER_MEMBERS_MAX])
{
    (void)own, (void)value, (void)members;
    return 0;  // the same for every height
}

const struct job_kind largest_kind = {
    .name = "largest",
    .number = LARGEST_KIND,
    .spec_size = sizeof(struct largest_spec),
    .read = read_spec,
    .open = open_job,
    .close = free,
    .genesis = genesis,
    .advance = advance,
    .next_ms = next_ms,
    .get_status = look,
    .statement = statement_heard,
    .chain = {.judge = judge, .follows = follows, .decided = decided, .electorate = electorate},
};
