#include "node/compute/rates.h"

#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { RATES_LIMIT = 64 << 10 };

// ---- HOME/rates: {"rates": [{name, device, isa, driver, threads, gflops, gbytes_per_s}]} ----

static json_t *rates_read(const struct home *h)
{
    uint8_t *bytes;
    size_t size;
    if (home_read(h, "rates", RATES_LIMIT, &bytes, &size)) return NULL;
    json_t *all = json_loadb((const char *)bytes, size, 0, NULL);
    free(bytes);
    return all;
}

static bool same_text(const json_t *row, const char *key, const char *value)
{
    const char *there = json_string_value(json_object_get(row, key));
    return there && !strcmp(there, value);
}

static bool is_of(const json_t *row, const char *name, const struct hip_facts *f)
{
    return same_text(row, "name", name) && same_text(row, "device", f->name) && same_text(row, "isa", f->isa) &&
           same_text(row, "driver", f->driver) &&
           json_integer_value(json_object_get(row, "threads")) == (json_int_t)f->threads;
}

bool rates_recall(const struct home *h, const char *name, const struct hip_facts *facts, struct rates *out)
{
    json_t *all = rates_read(h), *row;
    size_t i;
    bool found = false;
    json_array_foreach(json_object_get(all, "rates"), i, row)
    {
        if (found || !is_of(row, name, facts)) continue;
        out->gflops = json_number_value(json_object_get(row, "gflops"));
        out->gbytes_per_s = json_number_value(json_object_get(row, "gbytes_per_s"));
        found = out->gflops > 0;
    }
    json_decref(all);
    return found;
}

static enum core_err keep(const struct home *h, const char *name, const struct hip_facts *facts,
                          const struct rates *rates)
{
    json_t *all = rates_read(h), *kept = json_array(), *row;
    size_t i;
    json_array_foreach(json_object_get(all, "rates"), i, row)
    {
        if (!is_of(row, name, facts)) json_array_append(kept, row);
    }
    json_decref(all);
    json_array_append_new(kept, json_pack("{s:s, s:s, s:s, s:s, s:i, s:f, s:f}", "name", name, "device", facts->name,
                                          "isa", facts->isa, "driver", facts->driver, "threads", (int)facts->threads,
                                          "gflops", rates->gflops, "gbytes_per_s", rates->gbytes_per_s));
    json_t *file = json_pack("{s:o}", "rates", kept);
    char *text = file ? json_dumps(file, JSON_INDENT(1)) : NULL;
    json_decref(file);
    if (!text) return CORE_ERR_NO_MEMORY;
    enum core_err err = home_write(h, "rates", (struct slice){(const uint8_t *)text, strlen(text)});
    free(text);
    return err;
}

enum core_err rates_keep(const struct home *h, const char *name, const struct hip_facts *facts,
                         const struct rates *rates)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;  // devices are measured at the same time
    pthread_mutex_lock(&mutex);
    enum core_err err = keep(h, name, facts, rates);
    pthread_mutex_unlock(&mutex);
    return err;
}
