// Tables of settings: the names, offsets and limits of a struct's fields. Checks and canonical bytes follow from them.
// Pure; any thread.
#ifndef RUNS_TRAIN_UPDATE_SETTINGS_H
#define RUNS_TRAIN_UPDATE_SETTINGS_H

#include <stddef.h>

#include "runs/train/update/hyper.h"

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

#define FIELDS(table) ((struct fields){table, sizeof(table) / sizeof(table)[0]})

// Read and write a field as a double, without loss.
double field_get(const void *base, const struct field *f);
void field_set(void *base, const struct field *f, double value);

// USAGE, with the sentence in `why`.
__attribute__((format(printf, 2, 3))) enum core_err config_refuse(char *why, const char *format, ...);

// USAGE for the first field beyond its limits; `why` has SETTING_WHY_SIZE bytes.
CORE_MUST_USE enum core_err fields_check(const void *base, struct fields fields, char *why);

void fields_encode(struct writer *w, const void *base, struct fields fields);
// Doesn't check the limits. TRUNCATED, MALFORMED.
CORE_MUST_USE enum core_err fields_decode(struct reader *r, void *base, struct fields fields);

#endif
