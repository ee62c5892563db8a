// Canonical bytes of a model and of its training (config_encode, hyper_encode): part of a run's spec, whose hash is the
// run's id. Input is untrusted.
#include <math.h>
#include <string.h>

#include "llm/model/config_fields.h"

enum { CONFIG_BYTES_VERSION = 1, CONFIG_VERSION = 2, CONFIG_FORM_VERSION = 3, HYPER_VERSION = 1 };

static void encode_fields(struct writer *w, const void *base, struct fields fields)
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

static enum core_err decode_fields(struct reader *r, void *base, struct fields fields)
{
    bool canonical = true;
    for (const struct field *f = fields.first; f < fields.first + fields.count; f++) {
        const double value = f->kind == FIELD_COUNT  ? read_u32(r)
                             : f->kind == FIELD_REAL ? (double)read_f32(r)
                                                     : read_u8(r);
        // -0 equals 0 and would be a second spelling of the same value, as all but 1 would of a flag that is set.
        canonical &= !(value == 0 && signbit(value)) && !(f->kind == FIELD_FLAG && value > 1);
        field_set(base, f, value);
    }
    if (r->failed) return CORE_ERR_TRUNCATED;
    return canonical ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

static void encode_form(struct writer *w, const struct model_config *config)
{
    const struct fields form = fields_of_form();
    for (uint8_t i = 0; i < form.count; i++) {
        const struct field *f = &form.first[i];
        const double value = field_get(config, f);
        if (value == 0) continue;
        write_u8(w, i + 1);
        if (f->kind == FIELD_REAL)
            write_f32(w, (float)value);
        else
            write_u32(w, (uint32_t)value);
    }
    write_u8(w, 0);
}

// UNKNOWN_VERSION for a field that a newer program has.
static enum core_err decode_form(struct reader *r, struct model_config *config)
{
    const struct fields form = fields_of_form();
    for (uint8_t number, last = 0; (number = read_u8(r)) && !r->failed; last = number) {
        if (number > form.count) return CORE_ERR_UNKNOWN_VERSION;
        const struct field *f = &form.first[number - 1];
        const double value = f->kind == FIELD_REAL ? (double)read_f32(r) : read_u32(r);
        if (r->failed) return CORE_ERR_TRUNCATED;
        if (number <= last || value == 0 || (f->kind == FIELD_FLAG && value > 1)) return CORE_ERR_MALFORMED;
        field_set(config, f, value);
    }
    return r->failed ? CORE_ERR_TRUNCATED : CORE_ERR_OK;
}

void config_encode(struct writer *w, const struct model_config *config)
{
    const bool bytes = config->family == FAMILY_BYTES, formed = !form_is_plain(config);
    write_u8(w, bytes ? CONFIG_BYTES_VERSION : formed ? CONFIG_FORM_VERSION : CONFIG_VERSION);
    write_slice(w, (struct slice){(const uint8_t *)config->name, strnlen(config->name, CONFIG_NAME_SIZE)});
    encode_fields(w, config, fields_of_model(bytes));
    if (formed) encode_form(w, config);
}

enum core_err config_decode(struct reader *r, struct model_config *config)
{
    memset(config, 0, sizeof *config);
    uint8_t version = read_u8(r);
    const bool bytes = version == CONFIG_BYTES_VERSION, formed = version == CONFIG_FORM_VERSION;
    if (!r->failed && !bytes && !formed && version != CONFIG_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    struct slice name = read_slice(r, CONFIG_NAME_SIZE - 1);
    if (!r->failed) memcpy(config->name, name.data, name.size);
    enum core_err err = decode_fields(r, config, fields_of_model(bytes));
    if (!err && formed) err = decode_form(r, config);
    if (err) return err;
    char why[CONFIG_WHY_SIZE];
    // A model of bytes in version 2 would be its second spelling, and so would one without a form in version 3.
    const bool spelt = bytes == (config->family == FAMILY_BYTES) && formed == !form_is_plain(config);
    if (!spelt || strlen(config->name) != name.size || config_check(config, why)) return CORE_ERR_MALFORMED;
    return CORE_ERR_OK;
}

void hyper_encode(struct writer *w, const struct hyper_parameters *hyper)
{
    write_u8(w, HYPER_VERSION);
    encode_fields(w, hyper, fields_of_hyper());
}

enum core_err hyper_decode(struct reader *r, struct hyper_parameters *hyper)
{
    memset(hyper, 0, sizeof *hyper);
    uint8_t version = read_u8(r);
    if (!r->failed && version != HYPER_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    enum core_err err = decode_fields(r, hyper, fields_of_hyper());
    if (err) return err;
    char why[CONFIG_WHY_SIZE];
    return hyper_check(hyper, why) ? CORE_ERR_MALFORMED : CORE_ERR_OK;
}
