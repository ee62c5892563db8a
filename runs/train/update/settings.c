#include "runs/train/update/settings.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>

double field_get(const void *base, const struct field *f)
{
    const void *at = (const char *)base + f->offset;
    switch (f->kind) {
    case FIELD_COUNT: return *(const uint32_t *)at;
    case FIELD_BYTE: return *(const uint8_t *)at;
    case FIELD_REAL: return (double)*(const float *)at;
    case FIELD_FLAG: break;
    }
    return *(const bool *)at;
}

void field_set(void *base, const struct field *f, double value)
{
    void *at = (char *)base + f->offset;
    switch (f->kind) {
    case FIELD_COUNT: *(uint32_t *)at = (uint32_t)value; break;
    case FIELD_BYTE: *(uint8_t *)at = (uint8_t)value; break;
    case FIELD_REAL: *(float *)at = (float)value; break;
    case FIELD_FLAG: *(bool *)at = value != 0; break;
    }
}

enum core_err config_refuse(char *why, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(why, SETTING_WHY_SIZE, format, list);
    va_end(list);
    return CORE_ERR_USAGE;
}

static enum core_err check_field(const void *base, const struct field *f, char *why)
{
    const double value = field_get(base, f);
    // Limits are rounded as the field is: 1e-12 means the float nearest to it. A NaN is in no range.
    if (f->kind == FIELD_REAL ? value >= (double)(float)f->low && value <= (double)(float)f->high
                              : value >= f->low && value <= f->high)
        return CORE_ERR_OK;
    if (f->low == f->high) return config_refuse(why, "%s is %.9g; only %.9g is supported", f->name, value, f->low);
    return config_refuse(why, "%s is %.9g; it must be from %.9g to %.9g", f->name, value, f->low, f->high);
}

enum core_err fields_check(const void *base, struct fields fields, char *why)
{
    enum core_err err = CORE_ERR_OK;
    for (size_t i = 0; i < fields.count && !err; i++) err = check_field(base, &fields.first[i], why);
    return err;
}

void fields_encode(struct writer *w, const void *base, struct fields fields)
{
    for (const struct field *f = fields.first; f < fields.first + fields.count; f++) {
        const double value = field_get(base, f);
        switch (f->kind) {
        case FIELD_COUNT: write_u32(w, (uint32_t)value); break;
        case FIELD_REAL: write_f32(w, (float)value); break;
        case FIELD_BYTE:
        case FIELD_FLAG: write_u8(w, (uint8_t)value); break;
        }
    }
}

static double read_setting(struct reader *r, enum field_kind kind)
{
    if (kind == FIELD_REAL) return (double)read_f32(r);
    return kind == FIELD_COUNT ? read_u32(r) : read_u8(r);
}

enum core_err fields_decode(struct reader *r, void *base, struct fields fields)
{
    bool canonical = true;
    for (const struct field *f = fields.first; f < fields.first + fields.count; f++) {
        const double value = read_setting(r, f->kind);
        // -0 equals 0 and would be a second spelling of the same value, as all but 1 would of a flag that is set.
        canonical &= !(value == 0 && signbit(value)) && !(f->kind == FIELD_FLAG && value > 1);
        field_set(base, f, value);
    }
    if (r->failed) return CORE_ERR_TRUNCATED;
    return canonical ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}
