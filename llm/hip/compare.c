#include "llm/hip/compare.h"

#include <stdlib.h>
#include <string.h>

#include "llm/hip/compare_cases.h"
#include "llm/hip/cpu/answer.h"

enum { UNITS_UNKNOWN = 64 };  // as the GPU's launches assume

struct comparison {
    const struct hip_compare_options *options;
    struct hip_facts facts;
    struct hip_device *cpu, *device;
    struct hip_stream *cpu_stream, *stream;
};

static struct compare_scene play(const struct comparison *c, const struct compare_case *k, enum hip_weight_type type,
                                 struct compare_scene *s)
{
    s->rng = rng_from((uint64_t)(k - compare_cases), type);
    s->size = c->options->size;
    s->units = c->facts.units ? c->facts.units : c->facts.threads ? 1 : UNITS_UNKNOWN;
    s->type = type;
    if (s->stream) hip_stream_profile(s->stream, HIP_PROFILE_REPRO_FP32);
    k->run(s);
    return *s;
}

static enum core_err run_case(const struct comparison *c, const struct compare_case *k, enum hip_weight_type type,
                              bool *differs)
{
    const struct compare_scene plan = play(c, k, type, &(struct compare_scene){.base = 1 << 20});
    void *expected = NULL, *memory = NULL;
    uint8_t *bytes = calloc(1, plan.used);
    enum core_err err = bytes ? hip_alloc(c->cpu, plan.used, &expected) : CORE_ERR_NO_MEMORY;
    if (!err) err = hip_alloc(c->device, plan.used, &memory);
    if (!err) {
        struct compare_scene on_cpu = {.stream = c->cpu_stream, .base = (uintptr_t)expected, .input = bytes};
        struct compare_scene on_device = {.stream = c->stream, .base = (uintptr_t)memory};
        (void)play(c, k, type, &on_cpu);
        hip_upload(c->stream, memory, bytes, plan.used);
        (void)play(c, k, type, &on_device);
        hip_download(c->stream, bytes, memory, plan.used);
        const enum core_err on_host = hip_stream_wait(c->cpu_stream);
        err = hip_stream_wait(c->stream);
        if (!err) err = on_host;
    }
    *differs = !err && memcmp(bytes, expected, plan.compared ? plan.compared : plan.used) != 0;
    if (memory) hip_free(c->device, memory);
    if (expected) hip_free(c->cpu, expected);
    free(bytes);
    return err;
}

static bool runs_with(const struct comparison *c, const struct compare_case *k, enum hip_weight_type type)
{
    if (k->types == COMPARE_ONCE || c->options->size == HIP_COMPARE_SHORT) return type == HIP_WEIGHT_Q4_K;
    return k->types == COMPARE_ALL_TYPES || answer_takes(type);
}

static enum core_err run_cases(const struct comparison *c, uint32_t *wrong)
{
    const struct hip_compare_options *o = c->options;
    for (const struct compare_case *k = compare_cases; k->name; k++) {
        if (o->size < k->least || (o->only && strncmp(k->name, o->only, strlen(o->only)) != 0)) continue;
        if (o->report) o->report(o->context, k->name, false);
        bool differs = false;
        for (enum hip_weight_type type = 0; type < HIP_WEIGHT_TYPES && !differs; type++) {
            const enum core_err err = runs_with(c, k, type) ? run_case(c, k, type, &differs) : CORE_ERR_OK;
            if (err) return err;
        }
        if (!differs) continue;
        *wrong |= k->uses;
        if (!hip_stream_on_host(c->stream)) hip_checks_note_wrong(&c->facts, k->name, k->uses);
        if (o->report) o->report(o->context, k->name, true);
    }
    return CORE_ERR_OK;
}

enum core_err hip_compare(struct hip_device *d, const struct hip_compare_options *o, uint32_t *wrong)
{
    struct comparison c = {.options = o, .device = d};
    *wrong = 0;
    hip_device_facts(d, &c.facts);
    enum core_err err = hip_device_open("cpu", &(struct hip_options){.isa = o->reference}, &c.cpu);
    if (!err) err = hip_stream_open(c.cpu, &c.cpu_stream);
    if (!err) err = hip_stream_open(d, &c.stream);
    if (!err) err = run_cases(&c, wrong);
    hip_stream_close(c.stream);
    hip_stream_close(c.cpu_stream);
    hip_device_close(c.cpu);
    return err;
}

enum core_err hip_compare_opened(struct hip_device *d, uint32_t *wrong)
{
    struct hip_facts facts;
    struct hip_check_log log;
    const enum core_err err = hip_compare(d, &(struct hip_compare_options){.size = HIP_COMPARE_SHORT}, wrong);
    hip_device_facts(d, &facts);
    hip_checks_read(&facts, &log);
    *wrong |= log.wrong;
    return err;
}
