#include "llm/model/files/shards.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/files/json.h"
#include "llm/model/files/pointer.h"
#include "llm/model/files/error_text.h"

enum { SHARDS_MAX = 1024, NAME_MAX_SIZE = 200 };

struct shards {
    uint32_t count;
    struct safetensors *files[SHARDS_MAX];
    json_t *places;  // of each tensor that the index names: the number of its file; NULL: there is no index
};

static enum core_err add(struct shards *s, const struct folder_files *files, const char *name, char *why)
{
    struct slice bytes;
    enum core_err err = files->map(files->context, name, &bytes);
    if (err == CORE_ERR_NOT_FOUND) return error_text_say(why, err, "the file %s is missing in the folder", name);
    if (err) return error_text_say(why, err, "%s: %s", name, core_error_text(err));
    if (pointer_told(bytes, name, why)) return CORE_ERR_UNSUPPORTED;
    err = safetensors_open(&s->files[s->count], bytes, name, why);
    if (!err) s->count++;
    return err;
}

// A name without a path, so that a folder can't refer to files outside.
static bool is_plain(const char *name)
{
    const size_t size = strnlen(name, NAME_MAX_SIZE);
    if (size == 0 || size == NAME_MAX_SIZE || name[0] == '.') return false;
    for (size_t i = 0; i < size; i++)
        if (name[i] < ' ' || name[i] == '/' || name[i] == '\\' || name[i] == 0x7f) return false;
    return true;
}

static enum core_err add_all(struct shards *s, const struct folder_files *files, json_t *index, char *why)
{
    json_t *map = json_object_get(index, "weight_map"), *file;
    json_t *numbers = json_object();  // of files by their names
    const char *tensor;
    enum core_err err = CORE_ERR_OK;
    s->places = json_object();
    if (json_object_size(map) == 0)
        err = error_text_say(why, CORE_ERR_MALFORMED, "model.safetensors.index.json names no files");
    json_object_foreach(map, tensor, file)
    {
        const char *name = json_string_value(file);
        if (name && !json_object_get(numbers, name) && is_plain(name) && s->count < SHARDS_MAX) {
            err = add(s, files, name, why);
            if (!err) json_object_set_new(numbers, name, json_integer(s->count - 1));
        }
        json_t *number = name ? json_object_get(numbers, name) : NULL;
        if (!err && !number)
            err = error_text_say(why, CORE_ERR_MALFORMED, "model.safetensors.index.json has an invalid file name");
        if (!err && json_object_set(s->places, tensor, number))
            err = error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory");
        if (err) break;
    }
    json_decref(numbers);
    return err;
}

static void drop_files(struct shards *s)
{
    for (uint32_t i = 0; i < s->count; i++) safetensors_close(s->files[i]);
    json_decref(s->places);
    *s = (struct shards){0};
}

static const char single_file[] = "model.safetensors";

// Saving a model as one file over an older sharded one deletes the shards, but not their index.
static bool is_left_over(const struct folder_files *files)
{
    struct slice bytes;
    return !files->map(files->context, single_file, &bytes);
}

enum core_err shards_open(struct shards **out, const struct folder_files *files, char *why)
{
    *out = NULL;
    struct shards *s = calloc(1, sizeof *s);
    if (!s) return error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory while reading the model");
    struct slice bytes;
    json_t *index = NULL;
    enum core_err err = files->map(files->context, "model.safetensors.index.json", &bytes);
    if (err == CORE_ERR_NOT_FOUND) {
        err = add(s, files, single_file, why);
    } else if (err) {
        err = error_text_say(why, err, "model.safetensors.index.json: %s", core_error_text(err));
    } else if (pointer_told(bytes, "model.safetensors.index.json", why)) {
        err = CORE_ERR_UNSUPPORTED;
    } else {
        err = json_read(&index, bytes, "model.safetensors.index.json", why);
        if (!err) err = add_all(s, files, index, why);
        json_decref(index);
        if (err == CORE_ERR_NOT_FOUND && is_left_over(files)) {
            drop_files(s);
            err = add(s, files, single_file, why);
        }
    }
    if (err)
        shards_close(s);
    else
        *out = s;
    return err;
}

void shards_close(struct shards *s)
{
    if (!s) return;
    drop_files(s);
    free(s);
}

// The file that the index names: another one may hold an older tensor of this name. Some indices are incomplete; then
// any file counts, as transformers has it.
static const struct safetensors *find_shard(const struct shards *s, const char *tensor)
{
    const json_t *place = json_object_get(s->places, tensor);
    const struct safetensors *named = place ? s->files[json_integer_value(place)] : NULL;
    if (named && safetensors_has(named, tensor)) return named;
    for (uint32_t i = 0; i < s->count; i++)
        if (safetensors_has(s->files[i], tensor)) return s->files[i];
    return NULL;
}

bool shards_have(const struct shards *s, const char *tensor)
{
    return find_shard(s, tensor) != NULL;
}

enum core_err shards_find(const struct shards *s, const char *tensor, struct safetensor *out, char *why)
{
    const struct safetensors *file = find_shard(s, tensor);
    if (!file) return error_text_say(why, CORE_ERR_NOT_FOUND, "the folder's *.safetensors have no tensor '%s'", tensor);
    return safetensors_find(file, tensor, out, why);
}

enum core_err shards_find_bytes(const struct shards *s, const char *tensor, struct safetensor *out, char *why)
{
    const struct safetensors *file = find_shard(s, tensor);
    if (!file) return error_text_say(why, CORE_ERR_NOT_FOUND, "the folder's *.safetensors have no tensor '%s'", tensor);
    return safetensors_find_bytes(file, tensor, out, why);
}

struct search {
    bool (*known)(void *context, const char *tensor);
    void *context;
    const char *unknown;
};

static bool has_shard_tensor(void *context, const char *tensor)
{
    struct search *search = context;
    if (search->known(search->context, tensor)) return true;
    search->unknown = tensor;
    return false;
}

const char *shards_unknown(const struct shards *s, bool (*known)(void *context, const char *tensor), void *context)
{
    struct search search = {known, context, NULL};
    for (uint32_t i = 0; i < s->count && !search.unknown; i++)
        safetensors_names(s->files[i], has_shard_tensor, &search);
    return search.unknown;
}
