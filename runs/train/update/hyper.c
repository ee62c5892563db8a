#include "runs/train/update/hyper.h"

#include <string.h>

#include "runs/train/update/settings.h"

enum { HYPER_VERSION = 1 };

#define HYPER_FIELD(name, kind, low, high)                              \
    {                                                                   \
#name, kind, offsetof(struct hyper_parameters, name), low, high \
    }
static const struct field hyper_fields[] = {
    HYPER_FIELD(inner_steps, FIELD_COUNT, 1, 100000),
    HYPER_FIELD(warmup_steps, FIELD_COUNT, 0, 1000000000),
    HYPER_FIELD(inner_rate, FIELD_REAL, 0, 10),
    HYPER_FIELD(final_fraction, FIELD_REAL, 0, 1),
    HYPER_FIELD(weight_decay, FIELD_REAL, 0, 10),
    HYPER_FIELD(beta1, FIELD_REAL, 0, 0.99999),
    HYPER_FIELD(beta2, FIELD_REAL, 0, 0.999999),
    HYPER_FIELD(epsilon, FIELD_REAL, 1e-20, 1),
    HYPER_FIELD(clip, FIELD_REAL, 0, 1e9),
    HYPER_FIELD(carry_state, FIELD_FLAG, 0, 1),
    HYPER_FIELD(bits, FIELD_BYTE, 2, 8),
    HYPER_FIELD(residual_decay, FIELD_REAL, 0, 1),
    HYPER_FIELD(outer_rate, FIELD_REAL, 0, 100),
    HYPER_FIELD(outer_momentum, FIELD_REAL, 0, 0.9999),
};

enum core_err hyper_check(const struct hyper_parameters *hyper, char *why)
{
    return fields_check(hyper, FIELDS(hyper_fields), why);
}

void hyper_encode(struct writer *w, const struct hyper_parameters *hyper)
{
    write_u8(w, HYPER_VERSION);
    fields_encode(w, hyper, FIELDS(hyper_fields));
}

enum core_err hyper_decode(struct reader *r, struct hyper_parameters *hyper)
{
    memset(hyper, 0, sizeof *hyper);
    uint8_t version = read_u8(r);
    if (!r->failed && version != HYPER_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    enum core_err err = fields_decode(r, hyper, FIELDS(hyper_fields));
    if (err) return err;
    char why[SETTING_WHY_SIZE];
    return hyper_check(hyper, why) ? CORE_ERR_MALFORMED : CORE_ERR_OK;
}
