#include "llm/jobs/train/model_spec.h"

#include <stdio.h>

#include "core/check.h"
#include "llm/jobs/train/built_in.h"
#include "llm/model/tensors.h"

enum hip_profile spec_profile(const struct run_spec *spec)
{
    enum hip_profile profile;
    return hip_profile_of(&spec->kernel_spec, &profile) ? profile : HIP_PROFILE_REPRO_FP32;
}

bool run_spec_pretrained(const struct run_spec *spec)
{
    return spec->has_base && !model_spec_of(spec)->is_blank;
}

struct core_hash run_spec_shard(const struct run_spec *spec, struct slice list, uint64_t position)
{
    return data_shards_root(list, data_shards_index(spec_shards(spec), spec->seed, position));
}

bool run_spec_fits_list(const struct run_spec *spec, struct slice list)
{
    struct data_shards listed = {0};
    return data_shards_read(list, &listed) && listed.count == spec_shards(spec)->count &&
           listed.bytes == spec_shards(spec)->bytes;
}

bool run_spec_whole(const struct run_spec *spec)
{
    return spec->has_base && !spec_model(spec)->adapter.rank;
}

bool model_is_large(const struct model_config *model)
{
    enum { BYTES_LARGE = 1 << 23 };  // parameters
    if (model->flat || model->adapter.rank) return false;
    return model->family != FAMILY_BYTES || tensors_elements(model) >= BYTES_LARGE;
}

bool run_spec_is_large(const struct run_spec *spec)
{
    return model_is_large(spec_model(spec)) && (spec->has_base || !run_spec_carries(spec));
}

const struct core_hash *run_spec_frozen(const struct run_spec *spec)
{
    return spec->has_base && spec_model(spec)->adapter.rank ? &spec->base : NULL;
}

uint64_t run_spec_weight(const struct run_spec *spec)
{
    return (uint64_t)spec_model(spec)->batch * spec_model(spec)->context;
}

// Rounding would take a first factor out of retention's subspace. Tag 21 fixes the bits of private texts.
static bool may_round(const struct run_spec *spec)
{
    return !spec_retention(spec)->general && !spec->own_text[0];
}

void line_plan(struct run_spec *spec)
{
    const uint32_t steps = spec->hyper.inner_steps;
    uint64_t most = (uint64_t)spec->rounds * steps / LINE_ROUNDS_LEAST;
    if (most > LINE_STEPS_MOST) most = LINE_STEPS_MOST;
    check(spec->hurries);
    spec->steps_most = most > steps ? (uint32_t)most : steps;
    const bool few = run_spec_frozen(spec) && may_round(spec) && spec->member_count > 1;
    if (few && spec->hyper.bits > LINE_FEW_BITS) spec->hyper.bits = LINE_FEW_BITS;
    spec->may_be_sparse = spec->member_count > 1 && may_round(spec) && line_suits_sparse(spec->elements);
}

void application_describe_state(struct run_spec *spec, const char *name, uint64_t elements, struct step_batch batch)
{
    struct model_config *model = spec_model(spec);
    *model = (struct model_config){.flat = elements, .batch = batch.positions, .context = batch.weight};
    snprintf(model->name, sizeof model->name, "%s", name);
}

bool built_in_is_sound(const struct run_spec *spec)
{
    char why[CONFIG_WHY_SIZE];
    if (spec->windows_most && spec->windows_most < spec_model(spec)->batch) return false;
    if (spec->may_be_sparse && !may_round(spec)) return false;
    return config_learns(spec_model(spec), run_spec_whole(spec), why);
}

// ---- bytes (docs/specs/run-format.md) ----

void built_in_write_field(struct writer *w, const struct run_spec *spec, enum run_field field)
{
    const struct retention *r = spec_retention(spec);
    if (field == FIELD_MODEL) {
        config_encode(w, spec_model(spec));
    } else if (field == FIELD_RETENTION && r->general) {
        const uint32_t numbers[] = {r->general, r->period, r->weight, r->sampled, r->directions};
        for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) write_u32(w, numbers[i]);
    } else if ((field == FIELD_PACKED && spec->packed) || (field == FIELD_BLANK && model_spec_of(spec)->is_blank)) {
        write_u64(w, 1);
    } else if (field == FIELD_EPOCHS && spec->epochs.count) {
        write_u32(w, spec->epochs.count);
        write_u32(w, spec->epochs.windows);
    } else if (field == FIELD_MUON && spec->hyper.muon_factor > 0) {
        write_f32(w, spec->hyper.muon_factor);
        write_f32(w, spec->hyper.muon_beta);
    } else if (field == FIELD_DATA_SHARDS && spec_shards(spec)->count) {
        write_u32(w, spec_shards(spec)->count);
        write_u32(w, spec_shards(spec)->width);
        write_u32(w, spec_shards(spec)->stride);
        write_u64(w, spec_shards(spec)->bytes);
    }
}

static enum core_err read_retention(struct reader *r, struct run_spec *spec)
{
    struct retention *to = spec_retention(spec);
    uint32_t *const numbers[] = {&to->general, &to->period, &to->weight, &to->sampled, &to->directions};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) *numbers[i] = read_u32(r);
    // Fields ascend, so the others were read.
    const bool common = spec->has_base && !spec->own_text[0];
    return common && retention_sound(to, spec_model(spec)) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

static enum core_err read_packed(struct reader *r, struct run_spec *spec)
{
    if (read_u64(r) != 1) return CORE_ERR_UNKNOWN_VERSION;
    spec->packed = true;
    return spec->has_base && !spec_retention(spec)->general ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

static enum core_err read_epochs(struct reader *r, struct run_spec *spec)
{
    spec->epochs.count = read_u32(r);
    spec->epochs.windows = read_u32(r);
    const uint64_t all = (uint64_t)spec->epochs.count * spec->epochs.windows;
    const bool alone =
        !spec->time_ms && !spec->own_text[0] && !spec_retention(spec)->general && !spec->hyper.carry_state;
    return alone && all > 0 && all <= UINT32_MAX ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

static enum core_err read_muon(struct reader *r, struct run_spec *spec)
{
    enum { FACTOR_MOST = 1000 };
    struct hyper_parameters *h = &spec->hyper;
    h->muon_factor = read_f32(r);
    h->muon_beta = read_f32(r);
    const bool is_in_range =
        h->muon_factor > 0 && h->muon_factor <= FACTOR_MOST && h->muon_beta > 0 && h->muon_beta < 1;
    const bool fits = spec_profile(spec) == HIP_PROFILE_REPRO_INT8 && !spec_model(spec)->adapter.rank;
    return is_in_range && fits && !h->carry_state ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

static enum core_err read_blank(struct reader *r, struct run_spec *spec)
{
    if (read_u64(r) != 1) return CORE_ERR_UNKNOWN_VERSION;
    model_spec_of(spec)->is_blank = true;
    return run_spec_whole(spec) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

static enum core_err read_shards(struct reader *r, struct run_spec *spec)
{
    struct data_shards *shards = spec_shards(spec);
    shards->count = read_u32(r);
    shards->width = read_u32(r);
    shards->stride = read_u32(r);
    shards->bytes = read_u64(r);
    const bool has_order = spec->epochs.count || spec->by_learned || spec->packed || spec_retention(spec)->general;
    return data_shards_are_sound(shards) && !has_order && !spec->own_text[0] ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

enum core_err built_in_read_field(struct reader *r, struct run_spec *spec, enum run_field field)
{
    if (field == FIELD_MUON) return read_muon(r, spec);
    if (field == FIELD_BLANK) return read_blank(r, spec);
    if (field == FIELD_DATA_SHARDS) return read_shards(r, spec);
    if (field == FIELD_RETENTION) return read_retention(r, spec);
    if (field == FIELD_PACKED) return read_packed(r, spec);
    if (field == FIELD_EPOCHS) return read_epochs(r, spec);
    check(field == FIELD_MODEL);
    return config_decode(r, spec_model(spec));
}
