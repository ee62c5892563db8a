#include "llm/model/files/join.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/unfuse.h"
#include "llm/model/files/gguf_write.h"
#include "llm/model/files/error_text.h"

static enum core_err open_part(struct gguf **out, struct slice file, uint32_t number, uint32_t count, char *why)
{
    uint64_t said_number, said_count;
    char reason[CONFIG_WHY_SIZE];
    enum core_err err = gguf_open(out, file, reason);
    if (count == 1) return err ? error_text_say(why, err, "%s", reason) : CORE_ERR_OK;
    if (err) return error_text_say(why, err, "part %u of %u: %s", number + 1, count, reason);
    if (gguf_whole(*out, "split.no", &said_number) && gguf_whole(*out, "split.count", &said_count) &&
        said_number == number && said_count == count)
        return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_MALFORMED, "part %u of %u has the wrong part number", number + 1, count);
}

static bool is_of_parts(struct slice name)
{
    static const char *const prefixes[] = {"split.", "general.alignment"};
    for (size_t i = 0; i < 2; i++)
        if (name.size >= strlen(prefixes[i]) && memcmp(name.data, prefixes[i], strlen(prefixes[i])) == 0) return true;
    return false;
}

static enum core_err put_tensor(const struct gguf *keys, const struct gguf_tensor *t, struct gguf_writer *w, char *why)
{
    char name[128];
    struct unfuse apart;
    enum core_err err = unfuse_of(keys, t, &apart, why);
    if (!err && apart.count) unfuse_put(t, &apart, w);
    if (err || apart.count) return err;
    if (t->name.size >= sizeof name || memchr(t->name.data, 0, t->name.size) || t->size[3] != 1)
        return error_text_say(why, CORE_ERR_MALFORMED, "invalid tensor '%s'", error_text_name(t->name).text);
    snprintf(name, sizeof name, "%.*s", (int)t->name.size, (const char *)t->name.data);
    const uint32_t columns = (uint32_t)t->size[0], rows = (uint32_t)t->size[1];
    if (t->dimensions > 2)
        gguf_put_matrices(w, name, t->type, columns, rows, (uint32_t)t->size[2]);
    else
        gguf_put_tensor(w, name, t->type, columns, t->dimensions == 2 ? rows : 0);
    return CORE_ERR_OK;
}

static enum core_err write_tensor(const struct gguf *keys, const struct gguf_tensor *t, stream_writer_write *write,
                                  void *context, char *why)
{
    struct unfuse apart;
    enum core_err err = unfuse_of(keys, t, &apart, why);
    if (!err && apart.count) return unfuse_write(t, &apart, write, context);
    if (!err) err = write(context, t->data.data, t->data.size);
    return err ? err : gguf_end_data(t->data.size, write, context);
}

static enum core_err write_all(struct gguf *const *parts, uint32_t count, stream_writer_write *write, void *context,
                               char *why)
{
    struct gguf_writer w = {0};
    uint32_t keys, tensors;
    const struct gguf_key *key = gguf_keys(parts[0], &keys);
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < keys; i++)
        if (!is_of_parts(key[i].name)) gguf_put_key(&w, &key[i]);
    for (uint32_t p = 0; p < count; p++) {
        const struct gguf_tensor *t = gguf_tensors(parts[p], &tensors);
        for (uint32_t i = 0; i < tensors && !err; i++) err = put_tensor(parts[0], &t[i], &w, why);
    }
    if (!err) err = gguf_write_head(&w, write, context);
    for (uint32_t p = 0; p < count; p++) {
        const struct gguf_tensor *t = gguf_tensors(parts[p], &tensors);
        for (uint32_t i = 0; i < tensors && !err; i++) err = write_tensor(parts[0], &t[i], write, context, why);
    }
    gguf_writer_free(&w);
    return err;
}

enum core_err gguf_join(const struct slice *parts, uint32_t count, stream_writer_write *write, void *context, char *why)
{
    struct gguf **files = calloc(count, sizeof(struct gguf *));
    enum core_err err = files ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < count && !err; i++) err = open_part(&files[i], parts[i], i, count, why);
    if (!err) err = write_all(files, count, write, context, why);
    for (uint32_t i = 0; i < count && files; i++) gguf_close(files[i]);
    free(files);
    return err;
}
