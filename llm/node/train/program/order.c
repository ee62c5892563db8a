#include "llm/node/train/program/order.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "core/json_text.h"
#include "core/json_values.h"
#include "core/text.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/program/program_fields.h"

// 0 for anything but a whole number of 32 bits.
static uint32_t count_of(const json_t *value)
{
    const json_int_t count = json_integer_value(value);
    return count > 0 && count <= UINT32_MAX ? (uint32_t)count : 0;
}

static void read_numbers(const json_t *request, struct run_program *p)
{
    const json_t *sizes = json_object_get(request, "tensors");
    p->tensors = json_array_size(sizes) <= PROGRAM_TENSORS_MAX ? (uint32_t)json_array_size(sizes) : 0;
    for (uint32_t t = 0; t < p->tensors; t++) p->sizes[t] = count_of(json_array_get(sizes, t));
    p->buffer_bytes = count_of(json_object_get(request, "buffer_bytes"));
    p->rows = count_of(json_object_get(request, "rows"));
    p->step_rows = count_of(json_object_get(request, "step_rows"));
    p->epoch_steps = count_of(json_object_get(request, "epoch_steps"));
    p->steps = count_of(json_object_get(request, "steps"));
    p->shuffles = json_is_true(json_object_get(request, "shuffle"));
}

const char *program_order_read(const json_t *request, struct run_spec *spec)
{
    struct run_program *p = &spec->program;
    const char *name = json_string_value(json_object_get(request, "name"));
    const char *model = json_string_value(json_object_get(request, "model"));
    const char *launch = json_string_value(json_object_get(request, "launch"));
    const json_t *identity = json_object_get(request, "identity");
    if (!name || !run_name_valid(name)) return "its name must be one line of 1 to 63 bytes";
    if (launch && !hex_decode(p->launch.bytes, CORE_HASH_SIZE, launch)) return "launch must be 64 hex digits";
    if (!json_is_object(identity) || json_dumpb(identity, p->identity, PROGRAM_IDENTITY_MAX,
                                                JSON_COMPACT | JSON_ENSURE_ASCII) > PROGRAM_IDENTITY_MAX)
        return "its identity must be an object of at most 8000 bytes";
    snprintf(spec->name, sizeof spec->name, "%s", name);
    snprintf(p->model, sizeof p->model, "%s", model ? model : "");
    text_mend(p->model);  // a long name may be cut within a character
    spec->seed = (uint64_t)json_integer_value(json_object_get(request, "seed"));
    const uint32_t rules = count_of(json_object_get(request, "rules"));
    if (rules > PROGRAM_RULES_1_6) return "this peer is too old for its rules";
    p->rules = rules ? (enum program_rules)rules : PROGRAM_RULES_1_5;
    if (p->rules == PROGRAM_RULES_1_6) p->visit_every = count_of(json_object_get(request, "visit_every"));
    read_numbers(request, p);
    const char *fault = program_fault(p);
    if (!fault) program_describe(spec);
    return fault;
}

static json_t *rows_json(const struct run_program *p)
{
    return json_pack("{s:I, s:I, s:I, s:I, s:b}", "rows", (json_int_t)p->rows, "step_rows", (json_int_t)p->step_rows,
                     "epoch_steps", (json_int_t)p->epoch_steps, "steps", (json_int_t)p->steps, "shuffle", p->shuffles);
}

json_t *program_order_json(const struct run_spec *spec)
{
    const struct run_program *p = &spec->program;
    json_error_t error;
    json_t *o = rows_json(p), *sizes = json_array();
    json_t *identity = json_from_text((struct slice){(const uint8_t *)p->identity, strlen(p->identity)}, 0, &error);
    for (uint32_t t = 0; t < p->tensors; t++) json_array_append_new(sizes, json_integer(p->sizes[t]));
    json_object_set_new(o, "name", json_string(spec->name));
    json_object_set_new(o, "model", json_string(p->model));
    json_object_set_new(o, "tensors", sizes);
    json_object_set_new(o, "buffer_bytes", json_integer(p->buffer_bytes));
    json_object_set_new(o, "solo_steps", json_integer(program_solo_steps(spec)));
    json_object_set_new(o, "rules", json_integer(p->rules));
    json_object_set_new(o, "visit_every", json_integer(p->visit_every));
    json_object_set_new(o, "seed", json_integer((json_int_t)spec->seed));
    json_object_set_new(o, "launch", hash_is_zero(&p->launch) ? json_null() : json_hash(&p->launch));
    json_object_set_new(o, "identity", json_is_object(identity) ? json_incref(identity) : json_object());
    json_decref(identity);
    return o;
}

void program_order_show(json_t *run, const struct run_spec *spec, const struct manifest *head)
{
    json_t *program = run_is_program(spec) ? rows_json(&spec->program) : json_null();
    json_object_set_new(run, "program", program);
    if (!run_is_program(spec)) return;
    json_object_set_new(program, "step", json_integer(head ? (json_int_t)head->first_step : 0));
    json_object_set_new(run, "parameters", json_integer((json_int_t)program_parameters(&spec->program)));
    json_object_set_new(run, "data", json_null());
}

struct program_line program_line_read(struct slice untrusted)
{
    struct program_line line = {LINE_INVALID, 0, 0};
    json_error_t error;
    json_t *o = json_from_text(untrusted, 0, &error);
    const json_t *taken = json_object_get(o, "taken"), *steps = json_object_get(o, "steps");
    const double loss = json_number_value(json_object_get(o, "loss"));
    if (json_is_true(json_object_get(o, "next")))
        line.kind = LINE_NEXT;
    else if (json_is_integer(taken))
        line = (struct program_line){LINE_TAKEN, count_of(taken), 0};
    else if (json_is_integer(steps))
        line = (struct program_line){LINE_DELIVERS, count_of(steps), 0};
    else if (json_is_array(json_object_get(o, "curves")))
        line.kind = LINE_REPORTS;
    // A mean of losses at the limit could be rounded beyond it.
    if (loss != 0) line.loss = fmax(-COMMIT_LOSS_MAX / 2, fmin(loss, COMMIT_LOSS_MAX / 2));
    json_decref(o);
    return line;
}
