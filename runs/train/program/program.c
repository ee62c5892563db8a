#include "runs/train/program/program.h"

#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "core/text.h"
#include "runs/train/line.h"
#include "runs/train/program/program_update.h"
#include "runs/train/trainer.h"
#include "runs/train/update/compress.h"

// Defaults; bench/methods/training.md has their reasons.
enum { STEPS_LEAST = 4, ROUNDS_LEAST = 32, SOLO_PART = 10, SOLO_STEPS_MOST = 500 };
static const float momentum_most = 0.75f;

const char *program_fault(const struct run_program *p)
{
    if (!p->tensors || p->tensors > PROGRAM_TENSORS_MAX) return "a model has 1 to 1024 tensors";
    for (uint32_t t = 0; t < p->tensors; t++)
        if (!p->sizes[t]) return "a tensor has 1 to 4294967295 elements";
    if (!p->rows || !p->steps || !p->epoch_steps) return "a run has 1 to 4294967295 rows and steps";
    if (!p->step_rows || p->step_rows > PROGRAM_STEP_ROWS_MAX) return "a step has 1 to 16777216 rows";
    if ((uint64_t)(p->epoch_steps - 1) * p->step_rows >= p->rows) return "an epoch has more steps than its rows fill";
    if (!p->model[0] || !text_is_plain(p->model, strlen(p->model))) return "the model's name must be one line of text";
    if (!text_is_plain(p->identity, strlen(p->identity))) return "the identity must be one line of text";
    return NULL;
}

uint64_t program_parameters(const struct run_program *p)
{
    uint64_t count = 0;
    for (uint32_t t = 0; t < p->tensors; t++) count += p->sizes[t];
    return count;
}

// To the rest of the run, a step is one window, and a row is a token.
static void derive(struct run_spec *spec)
{
    const struct run_program *p = &spec->program;
    application_describe_state(spec, p->model, program_layout(p).elements, (struct step_batch){1, p->step_rows});
    spec->epochs.windows = p->epoch_steps;
    spec->epochs.count = (p->steps - 1) / p->epoch_steps + 1;
}

void program_describe(struct run_spec *spec)
{
    check(!program_fault(&spec->program));
    spec->trainer = TRAINER_PROGRAM;
    derive(spec);
    spec->level = LEVEL_NOW;
    spec->elements = program_layout(&spec->program).elements;
    spec->tensors = spec->program.tensors;
    spec->hyper = (struct hyper_parameters){
        .inner_steps = STEPS_LEAST, .epsilon = 1, .bits = 8, .outer_rate = 1, .outer_momentum = momentum_most};
    const uint32_t solo_steps = spec->program.steps / SOLO_PART;
    spec->hyper.warmup_steps = solo_steps < SOLO_STEPS_MOST ? solo_steps : SOLO_STEPS_MOST;
    spec->rounds = ROUNDS_LEAST;
    spec->steps_most = LINE_STEPS_MOST;
    spec->may_be_sparse = line_suits_sparse(spec->elements);
    spec->hurries = true;
    spec->deadline_ms = RUN_DEADLINE_MS;
    spec->val_windows = 1;
    memset(spec->exponents, COMPRESS_EXPONENT_MIN, spec->tensors);  // the first updates stretch them
}

bool program_fits(const struct run_spec *spec)
{
    const bool has_own_inputs = spec->has_base || spec->continues || spec->own_text[0] || !hash_is_zero(&spec->dataset);
    const bool needs_model = spec->audit_rate || spec->val_every || spec->searched;
    const bool has_other_pace = spec->windows_most || spec->time_ms || !spec->steps_most;
    const bool has_its_sums = spec->hyper.bits == 8 && spec->hyper.outer_momentum > 0;
    const bool has_its_sizes =
        spec->elements == program_layout(&spec->program).elements && spec->tensors == spec->program.tensors;
    if (has_own_inputs || needs_model || has_other_pace) return false;
    return has_its_sums && has_its_sizes;
}

// ---- bytes (docs/specs/run-format.md) ----

static void write_text(struct writer *w, const char *text)
{
    write_slice(w, (struct slice){(const uint8_t *)text, strlen(text)});
}

static void write_program(struct writer *w, const struct run_program *p)
{
    write_u32(w, p->rows);
    write_u32(w, p->step_rows);
    write_u32(w, p->epoch_steps);
    write_u32(w, p->steps);
    write_u8(w, p->shuffles);
    write_hash(w, &p->launch);
    write_u32(w, p->buffer_bytes);
    write_u32(w, p->tensors);
    for (uint32_t t = 0; t < p->tensors; t++) write_u32(w, p->sizes[t]);
    write_text(w, p->model);
    write_text(w, p->identity);
}

// `text` is zeroed, and has `room` bytes.
static bool read_text(struct reader *r, char *text, size_t room)
{
    const struct slice bytes = read_slice(r, room - 1);
    if (r->failed) return false;
    if (bytes.size) memcpy(text, bytes.data, bytes.size);
    return strlen(text) == bytes.size;
}

static enum core_err read_program(struct reader *r, struct run_spec *spec)
{
    struct run_program *p = &spec->program;
    *p = (struct run_program){.rules = PROGRAM_RULES_1_5};
    p->rows = read_u32(r);
    p->step_rows = read_u32(r);
    p->epoch_steps = read_u32(r);
    p->steps = read_u32(r);
    p->shuffles = read_bool(r);
    p->launch = read_hash(r);
    p->buffer_bytes = read_u32(r);
    p->tensors = read_u32(r);
    if (p->tensors > PROGRAM_TENSORS_MAX) return CORE_ERR_MALFORMED;
    for (uint32_t t = 0; t < p->tensors; t++) p->sizes[t] = read_u32(r);
    if (!read_text(r, p->model, sizeof p->model) || !read_text(r, p->identity, sizeof p->identity) || program_fault(p))
        return CORE_ERR_MALFORMED;
    derive(spec);
    return CORE_ERR_OK;
}

void program_write_field(struct writer *w, const struct run_spec *spec, enum run_field field)
{
    const struct run_program *p = &spec->program;
    if (field == FIELD_PROGRAM) {
        write_program(w, p);
    } else if (field == FIELD_PROGRAM_RULES && p->rules == PROGRAM_RULES_1_6) {
        write_u32(w, p->rules);
        write_u32(w, p->visit_every);
    }
}

enum core_err program_read_field(struct reader *r, struct run_spec *spec, enum run_field field)
{
    if (field == FIELD_PROGRAM) return read_program(r, spec);
    check(field == FIELD_PROGRAM_RULES);
    if (read_u32(r) != PROGRAM_RULES_1_6) return CORE_ERR_UNKNOWN_VERSION;
    spec->program.rules = PROGRAM_RULES_1_6;
    spec->program.visit_every = read_u32(r);
    return CORE_ERR_OK;
}

// ---- rows ----

uint32_t program_step_rows(const struct run_spec *spec, uint32_t position, uint32_t *rows)
{
    const struct run_program *p = &spec->program;
    const uint64_t epoch = position / p->epoch_steps;
    const uint32_t first = position % p->epoch_steps * p->step_rows;
    const uint32_t count = p->rows - first < p->step_rows ? p->rows - first : p->step_rows;
    // The epoch goes into the seed, since the rows of all epochs together may exceed 32 bits.
    for (uint32_t i = 0; i < count; i++)
        rows[i] = p->shuffles ? epoch_window(spec->seed ^ epoch << 32, p->rows, first + i) : first + i;
    return count;
}
