#include "node/task/reach_order.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/path.h"
#include "node/sandbox/shown.h"

static struct slice copy_into(void *to, struct slice from)
{
    if (from.size) memcpy(to, from.data, from.size);
    return (struct slice){to, from.size};
}

void owned_reach_copy(struct owned_reach *to, const struct task_reach *from)
{
    to->reach = (struct task_reach){.folders = copy_into(to->folders, from->folders),
                                    .network = from->network,
                                    .variables = copy_into(to->variables, from->variables),
                                    .values_hash = copy_into(to->values_hash.bytes, from->values_hash),
                                    .workdir = copy_into(to->workdir, from->workdir)};
}

static void write_text(struct writer *w, const char *text)
{
    write_bytes(w, text, strlen(text) + 1);
}

struct named_folder {
    char path[REACH_PATH_SIZE + 4];
    bool writable;
};

// Of two entries for one path, the writable one comes first.
static int by_path(const void *a, const void *b)
{
    const struct named_folder *x = a, *y = b;
    const int order = strcmp(x->path, y->path);
    return order ? order : y->writable - x->writable;
}

static const char *read_folders(struct owned_reach *o, const json_t *list)
{
    struct named_folder folders[REACH_FOLDERS_MAX];
    const size_t count = json_array_size(list);
    if ((list && !json_is_array(list)) || count > REACH_FOLDERS_MAX) return "a task names 32 folders at most";
    for (size_t i = 0; i < count; i++) {
        const char *text = json_string_value(json_array_get(list, i));
        snprintf(folders[i].path, sizeof folders[i].path, "%s", text ? text : "");
        folders[i].writable = shown_take_mode(folders[i].path);
        if (!path_is_clean(folders[i].path) || strlen(folders[i].path) >= REACH_PATH_SIZE)
            return "a folder needs an absolute path of less than 1024 bytes, without . and ..";
    }
    qsort(folders, count, sizeof *folders, by_path);
    struct writer w = writer_over(o->folders, sizeof o->folders);
    for (size_t i = 0; i < count; i++) {
        if (i && strcmp(folders[i].path, folders[i - 1].path) == 0) continue;
        write_u8(&w, folders[i].writable ? REACH_WRITES : REACH_READS);
        write_text(&w, folders[i].path);
    }
    o->reach.folders = (struct slice){o->folders, w.size};
    return w.overflowed ? "the folders' paths are longer than 3 KiB together" : NULL;
}

// The salt follows from the maker's secret key: the same command has the same hash, and nobody can test a guess against
// it. Writes the salt into `values`, and returns their hash.
static struct core_hash variables_salt(uint8_t *values, size_t size, struct slice names, const struct core_key *maker)
{
    static const char domain[] = "mycel variables v1";
    struct hash_state s;
    hash_begin(&s);
    hash_add(&s, domain, sizeof domain);
    hash_add(&s, maker->secret, sizeof maker->secret);
    hash_add(&s, names.data, names.size);
    hash_add(&s, values + VARIABLES_SALT, size - VARIABLES_SALT);
    const struct core_hash salt = hash_end(&s);
    memcpy(values, salt.bytes, VARIABLES_SALT);
    return hash_bytes(values, size);
}

static size_t count_texts(const uint8_t *data, size_t size)
{
    size_t count = 0;
    for (size_t i = 0; i < size; i++) count += !data[i];
    return count;
}

bool variables_match(struct slice values, const struct task_reach *reach)
{
    if (!reach->variables.size || values.size <= VARIABLES_SALT || values.data[values.size - 1]) return false;
    const struct core_hash hash = hash_bytes(values.data, values.size);
    return memcmp(hash.bytes, reach->values_hash.data, CORE_HASH_SIZE) == 0 &&
           count_texts(values.data + VARIABLES_SALT, values.size - VARIABLES_SALT) ==
               count_texts(reach->variables.data, reach->variables.size);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static const char *read_variables(struct reach_order *order, json_t *env, const struct core_key *key)
{
    struct owned_reach *o = &order->owned;
    const char *names[REACH_VARIABLES_MAX], *name;
    const json_t *value;
    size_t count = 0;
    if ((env && !json_is_object(env)) || json_object_size(env) > REACH_VARIABLES_MAX)
        return "a task names 64 variables at most";
    json_object_foreach(env, name, value)
    {
        if (!task_variable_name_is_sound(name) || !json_is_string(value))
            return "a variable needs a name of letters, digits and _, and a text as its value";
        names[count++] = name;
    }
    if (!count) return NULL;
    qsort(names, count, sizeof *names, by_name);
    struct writer listed = writer_over(o->variables, sizeof o->variables);
    struct writer values = writer_over(order->values, sizeof order->values);
    write_bytes(&values, (const uint8_t[VARIABLES_SALT]){0}, VARIABLES_SALT);
    for (size_t i = 0; i < count; i++) {
        write_text(&listed, names[i]);
        write_text(&values, json_string_value(json_object_get(env, names[i])));
    }
    if (listed.overflowed) return "the variables' names are longer than 1536 bytes together";
    if (values.overflowed) return "the variables' values are longer than 32 KiB together; send a file instead";
    order->values_size = values.size;
    o->reach.variables = (struct slice){o->variables, listed.size};
    o->values_hash = variables_salt(order->values, values.size, o->reach.variables, key);
    o->reach.values_hash = (struct slice){o->values_hash.bytes, CORE_HASH_SIZE};
    return NULL;
}

const char *reach_order_read(struct reach_order *order, const json_t *request, const struct core_key *key)
{
    struct owned_reach *o = &order->owned;
    const char *workdir = json_string_value(json_object_get(request, "workdir"));
    o->reach = (struct task_reach){.network = json_is_true(json_object_get(request, "network"))};
    order->values_size = 0;
    const char *wrong = read_folders(o, json_object_get(request, "folders"));
    if (!wrong) wrong = read_variables(order, json_object_get(request, "env"), key);
    if (wrong || !workdir) return wrong;
    if (strlen(workdir) >= REACH_PATH_SIZE || !path_is_clean(workdir) || !task_reach_covers(&o->reach, workdir))
        return "the working folder must be an absolute path in one of the task's folders";
    o->reach.workdir = copy_into(o->workdir, (struct slice){(const uint8_t *)workdir, strlen(workdir) + 1});
    return NULL;
}
