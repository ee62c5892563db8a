// Table of the fields of model configuration and training settings: names, offsets and limits. Used to check them
// (config_fields.c), to read a model file (config_file.c) and to write canonical bytes (config_bytes.c).
#ifndef LLM_MODEL_CONFIG_FIELDS_H
#define LLM_MODEL_CONFIG_FIELDS_H

#include "llm/model/config.h"

enum field_kind { FIELD_COUNT, FIELD_BYTE, FIELD_REAL, FIELD_FLAG };

struct field {
    const char *name;  // in a model file
    enum field_kind kind;
    size_t offset;
    double low, high;  // flags are 0 or 1
};

struct fields {
    const struct field *first;
    size_t count;
};

// For byte-level models, or for all others: the common fields, then the specific ones.
struct fields fields_of_model(bool bytes);
// Fields of struct model_form, by their permanent numbers, from 1.
struct fields fields_of_form(void);
enum { FORM_FIELDS_FIRST = 16, FORM_FIELDS_SINKS = 33 };  // fields of the first version; fields before Gemma 4's
struct fields fields_of_hyper(void);

// Read and write a field as a double, without loss.
double field_get(const void *base, const struct field *f);
void field_set(void *base, const struct field *f, double value);

// Whether all fields of the form are 0, so that the canonical bytes have none.
bool form_is_plain(const struct model_config *config);

// USAGE, with the sentence in `why`.
__attribute__((format(printf, 2, 3))) enum core_err config_refuse(char *why, const char *format, ...);

#endif
