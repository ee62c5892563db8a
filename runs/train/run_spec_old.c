// The description for members of level 0: fields at fixed positions.
#include "runs/train/run_spec.h"

#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "runs/train/trainer.h"

static const char spec_domain[] = "mycel run v1";

void run_spec_old_encode(struct writer *w, const struct run_spec *spec, const struct core_key *creator,
                         struct core_hash *run)
{
    size_t start = w->size;
    write_u8(w, RUN_SPEC_OLD_VERSION);
    write_id(w, &spec->creator);
    write_u64(w, spec->created_ms);
    write_u64(w, spec->seed);
    write_hash(w, &spec->dataset);
    write_hash(w, &spec->params);
    write_hash(w, &spec->outer);
    write_hash(w, &spec->kernel_spec);
    run_trainer(spec)->write_field(w, spec, FIELD_MODEL);
    hyper_encode(w, &spec->hyper);
    write_u64(w, spec->elements);
    write_u32(w, spec->tensors);
    write_u32(w, spec->rounds);
    write_u32(w, spec->deadline_ms);
    write_u32(w, spec->val_every);
    write_u8(w, (uint8_t)spec->fault_model);
    run_members_write(w, spec->members, spec->member_count);
    write_bytes(w, spec->exponents, spec->tensors);
    check(!w->overflowed);
    *run = hash_bytes(w->data + start, w->size - start);
    signed_close(w, start, spec_domain, creator);
}

enum core_err run_spec_old_decode(struct slice bytes, struct run_spec *spec, struct core_hash *run)
{
    struct reader r;
    enum core_err err = signed_open(bytes, RUN_SPEC_OLD_VERSION, &r);
    if (err) return err;
    spec->creator = read_id(&r);
    spec->created_ms = read_u64(&r);
    spec->seed = read_u64(&r);
    spec->dataset = read_hash(&r);
    spec->params = read_hash(&r);
    spec->outer = read_hash(&r);
    spec->kernel_spec = read_hash(&r);
    err = run_trainer(spec)->read_field(&r, spec, FIELD_MODEL);
    if (!err) err = hyper_decode(&r, &spec->hyper);
    if (err) return err;
    spec->elements = read_u64(&r);
    spec->tensors = read_u32(&r);
    spec->rounds = read_u32(&r);
    spec->deadline_ms = read_u32(&r);
    spec->val_every = read_u32(&r);
    spec->fault_model = (enum ledger_fault_model)read_u8(&r);
    if (r.failed || !run_spec_sound(spec)) return CORE_ERR_MALFORMED;
    err = run_members_read(&r, spec->members, &spec->member_count);
    if (err) return err;
    read_bytes(&r, spec->exponents, spec->tensors);
    *run = hash_bytes(bytes.data, r.size);
    return signed_check(bytes, &r, spec_domain, &spec->creator);
}
