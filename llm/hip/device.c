#include "llm/hip/device.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/hip/backend.h"

#define HIP_KERNEL_NAME(NAME, name) [HIP_KERNEL_##NAME] = #name,
static const char *const kernel_names[HIP_KERNEL_COUNT] = {HIP_KERNELS(HIP_KERNEL_NAME)};

enum core_err hip_device_open_told(const char *name, const struct hip_options *options, struct hip_device **out,
                                   char *why, size_t why_size)
{
    static const struct hip_options plain = {.threads = 1};
    bool amd;
    uint32_t index;
    *out = NULL;
    if (why_size) *why = 0;
    if (!options) options = &plain;
    check(options->threads <= HIP_MAX_THREADS);
    if (!strcmp(name, "cpu")) return cpu_device_open(options, out);
    if (!hip_gpu_name_parse(name, &amd, &index)) return CORE_ERR_NOT_FOUND;
    return gpu_backend_open(amd, index, out, why, why_size);
}

enum core_err hip_device_open(const char *name, const struct hip_options *options, struct hip_device **out)
{
    return hip_device_open_told(name, options, out, NULL, 0);
}

void hip_device_close(struct hip_device *d)
{
    if (d) d->ops->close(d);
}

void hip_device_facts(const struct hip_device *d, struct hip_facts *out)
{
    d->ops->facts(d, out);
}

void hip_device_why(const struct hip_device *d, char *out, size_t size)
{
    if (size) out[0] = 0;
    if (d->ops->why) d->ops->why(d, out, size);
}

enum core_err hip_alloc(struct hip_device *d, size_t size, void **out)
{
    return d->ops->alloc(d, size, out);
}

void hip_free(struct hip_device *d, void *address)
{
    d->ops->free(d, address);
}

enum core_err hip_stream_open(struct hip_device *d, struct hip_stream **out)
{
    enum core_err err = d->ops->stream_open(d, out);
    if (!err) (*out)->device = d;
    return err;
}

void hip_stream_close(struct hip_stream *s)
{
    if (s) s->device->ops->stream_close(s);
}

bool hip_stream_on_host(const struct hip_stream *s)
{
    return s->device->ops->on_host;
}

enum core_err hip_stream_wait(struct hip_stream *s)
{
    return s->device->ops->stream_wait(s);
}

void hip_stream_record(struct hip_stream *s)
{
    if (s->device->ops->record) s->device->ops->record(s);
}

void hip_upload(struct hip_stream *s, void *device, const void *host, size_t size)
{
    s->device->ops->upload(s, device, host, size);
}

void hip_download(struct hip_stream *s, void *host, const void *device, size_t size)
{
    s->device->ops->download(s, host, device, size);
}

void hip_copy(struct hip_stream *s, void *to, const void *from, size_t size)
{
    s->device->ops->copy(s, to, from, size);
}

void hip_zero(struct hip_stream *s, void *device, size_t size)
{
    s->device->ops->zero(s, device, size);
}

enum core_err hip_event_open(struct hip_device *d, struct hip_event **out)
{
    enum core_err err = d->ops->event_open(d, out);
    if (!err) (*out)->device = d;
    return err;
}

void hip_event_close(struct hip_event *e)
{
    if (e) e->device->ops->event_close(e);
}

void hip_event_record(struct hip_event *e, struct hip_stream *s)
{
    e->device->ops->event_record(e, s);
}

void hip_event_wait(struct hip_event *e)
{
    e->device->ops->event_wait(e);
}

double hip_event_seconds(const struct hip_event *from, const struct hip_event *to)
{
    return from->device->ops->event_seconds(from, to);
}

void hip_launch(struct hip_stream *s, enum hip_kernel k, const void *args)
{
    check((unsigned)k < HIP_KERNEL_COUNT);
    const bool is_rounded = s->profile == HIP_PROFILE_REPRO_INT8 && k == HIP_KERNEL_FROZEN &&
                            ((const struct hip_frozen *)args)->weight.type != HIP_WEIGHT_F32;
    s->device->ops->launch(s, is_rounded ? HIP_KERNEL_INT8_FROZEN : k, args);
}

bool hip_experts(struct hip_stream *s, const struct hip_experts *args)
{
    return s->device->ops->experts && s->device->ops->experts(s, args);
}

const char *hip_kernel_name(enum hip_kernel k)
{
    check((unsigned)k < HIP_KERNEL_COUNT);
    return kernel_names[k];
}

static const struct {
    const char *name;
    // Change the number with any rule of llm/hip/kernels.h or coefficient of llm/hip/math.h: peers with different rules
    // must not compare bits.
    const char *spec;
} profiles[HIP_PROFILE_COUNT] = {
    [HIP_PROFILE_REPRO_FP32] = {"repro-fp32", "mycel repro-fp32 1: chunk 512, 32 partials, tensor rows 4096, cephes "
                                              "exp and log over fma"},
    [HIP_PROFILE_FAST_BF16] = {"fast-bf16", "mycel fast-bf16 1: bits not fixed; bfloat16 products, fp32 sums and "
                                            "parameters"},
    [HIP_PROFILE_ANSWER_Q8] = {"answer-q8", "mycel answer-q8 1: repro-fp32 1; frozen integers by activations of 8 bits "
                                            "in blocks of 32"},
    [HIP_PROFILE_LESSON_Q8] = {"lesson-q8",
                               "mycel lesson-q8 2: answer-q8 1 by activations of 7 bits; back by 8 and the "
                               "turned matrix of 7 bits in blocks of 32, chunk 512"},
    [HIP_PROFILE_REPRO_INT8] = {"repro-int8",
                                "mycel repro-int8 1: repro-fp32 1; all products with matrices by 8 bits in blocks of "
                                "128, Hadamard 32, pairs of the right operand bounded; fused attention up to 128"},
};

const char *hip_profile_name(enum hip_profile profile)
{
    check((unsigned)profile < HIP_PROFILE_COUNT);
    return profiles[profile].name;
}

bool hip_profile_trains(enum hip_profile profile)
{
    return profile != HIP_PROFILE_ANSWER_Q8;
}

bool hip_profile_replays(enum hip_profile profile)
{
    return hip_profile_trains(profile) && profile != HIP_PROFILE_FAST_BF16;
}

bool hip_profile_named(const char *name, enum hip_profile *out)
{
    for (enum hip_profile p = 0; p < HIP_PROFILE_COUNT; p++) {
        if (strcmp(name, profiles[p].name)) continue;
        *out = p;
        return true;
    }
    return false;
}

struct core_hash hip_spec_hash(enum hip_profile profile)
{
    check((unsigned)profile < HIP_PROFILE_COUNT);
    return hash_bytes(profiles[profile].spec, strlen(profiles[profile].spec));
}

bool hip_profile_of(const struct core_hash *spec, enum hip_profile *out)
{
    for (enum hip_profile p = 0; p < HIP_PROFILE_COUNT; p++) {
        const struct core_hash own = hip_spec_hash(p);
        if (!hip_profile_trains(p) || !hash_equal(&own, spec)) continue;
        *out = p;
        return true;
    }
    return false;
}

void hip_stream_profile(struct hip_stream *s, enum hip_profile profile)
{
    check((unsigned)profile < HIP_PROFILE_COUNT);
    s->profile = profile;
}
