#include "llm/node/documents/named_texts.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/json_values.h"
#include "core/sign.h"

enum { ABOUT_LIMIT = 4096, LIST_LIMIT = 2 << 20, COPY_SIZE = 1 << 20, FILE_NAME = RUN_OWN_SIZE + 16 };

static const char about[] = "json", documents[] = "docs", listed[] = "list";

static void file_of(char out[FILE_NAME], const char *name, const char *what)
{
    snprintf(out, FILE_NAME, "data/%s.%s", name, what);
}

// ---- properties ----

json_t *named_texts_json(const struct named_texts *d)
{
    return json_pack("{s:s, s:b, s:I, s:I, s:o}", "name", d->name, "private", d->stays, "documents",
                     (json_int_t)d->documents, "bytes", (json_int_t)d->bytes, "added", json_time(d->added_s));
}

static enum core_err read_about(const json_t *o, struct named_texts *out)
{
    const char *salt = json_string_value(json_object_get(o, "salt"));
    out->stays = json_is_true(json_object_get(o, "private"));
    out->documents = (uint64_t)json_integer_value(json_object_get(o, "documents"));
    out->bytes = (uint64_t)json_integer_value(json_object_get(o, "bytes"));
    out->added_s = (uint64_t)json_integer_value(json_object_get(o, "added_s"));
    return salt && hex_decode(out->salt.bytes, sizeof out->salt.bytes, salt) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

enum core_err named_texts_find(const struct home *home, const char *name, struct named_texts *out)
{
    char file[FILE_NAME];
    uint8_t *bytes;
    size_t size;
    *out = (struct named_texts){0};
    if (!run_own_valid(name)) return CORE_ERR_NOT_FOUND;
    memcpy(out->name, name, strlen(name));
    file_of(file, name, about);
    enum core_err err = home_read(home, file, ABOUT_LIMIT, &bytes, &size);
    if (err) return err;
    json_t *o = json_loadb((const char *)bytes, size, 0, NULL);
    free(bytes);
    err = read_about(o, out);
    json_decref(o);
    return err;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct named_texts *)a)->name, ((const struct named_texts *)b)->name);
}

json_t *named_texts_list(const struct home *home)
{
    char path[HOME_PATH_SIZE + 256];
    struct named_texts *all = NULL;
    size_t count = 0;
    json_t *list = json_array();
    home_file(home, "data", path);
    DIR *dir = opendir(path);
    for (struct dirent *e; dir && (e = readdir(dir));) {
        char *dot = strrchr(e->d_name, '.');
        if (!dot || strcmp(dot + 1, about)) continue;
        *dot = 0;
        struct named_texts *grown = realloc(all, (count + 1) * sizeof *grown);
        if (!grown) break;
        all = grown;
        count += named_texts_find(home, e->d_name, &all[count]) == CORE_ERR_OK;
    }
    if (dir) closedir(dir);
    if (count) qsort(all, count, sizeof *all, by_name);
    for (size_t i = 0; i < count; i++) json_array_append_new(list, named_texts_json(&all[i]));
    free(all);
    return list;
}

// ---- adding and removing ----

static enum core_err copy(struct home_making *m, int from, uint64_t size)
{
    uint8_t *piece = malloc(COPY_SIZE);
    enum core_err err = piece ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint64_t at = 0; !err && at < size;) {
        const ssize_t n = pread(from, piece, COPY_SIZE, (off_t)at);
        if (n < 0 && errno == EINTR) continue;
        err = n > 0 ? home_make_write(m, at, (struct slice){piece, (size_t)n}) : CORE_ERR_IO;
        at += n > 0 ? (uint64_t)n : 0;
    }
    free(piece);
    return err;
}

static enum core_err write_about(const struct home *home, const struct named_texts *d)
{
    char file[FILE_NAME], salt[2 * CORE_HASH_SIZE + 1];
    hex_encode(salt, d->salt.bytes, sizeof d->salt.bytes);
    json_t *o = json_pack("{s:b, s:I, s:I, s:I, s:s}", "private", d->stays, "documents", (json_int_t)d->documents,
                          "bytes", (json_int_t)d->bytes, "added_s", (json_int_t)d->added_s, "salt", salt);
    char *text = json_dumps(o, JSON_INDENT(2));
    json_decref(o);
    if (!text) return CORE_ERR_NO_MEMORY;
    file_of(file, d->name, about);
    const enum core_err err = home_write(home, file, (struct slice){(const uint8_t *)text, strlen(text)});
    free(text);
    return err;
}

enum core_err named_texts_add(const struct home *home, struct named_texts *data, int from, const char *files)
{
    char file[FILE_NAME];
    struct stat st;
    struct home_making making;
    check(run_own_valid(data->name));
    if (fstat(from, &st)) return CORE_ERR_IO;
    if (!S_ISREG(st.st_mode)) return CORE_ERR_UNSUPPORTED;
    if (st.st_size == 0) return CORE_ERR_TOO_SHORT;
    named_texts_remove(home, data->name);  // so that a description never belongs to other documents
    file_of(file, data->name, documents);
    enum core_err err = home_make(home, file, &making);
    if (err) return err;
    err = home_make_end(&making, copy(&making, from, (uint64_t)st.st_size));
    random_bytes(data->salt.bytes, sizeof data->salt.bytes);
    file_of(file, data->name, listed);
    if (!err && files) err = home_write(home, file, (struct slice){(const uint8_t *)files, strlen(files)});
    if (!err) err = write_about(home, data);
    if (err) named_texts_remove(home, data->name);
    return err;
}

void named_texts_remove(const struct home *home, const char *name)
{
    char file[FILE_NAME];
    if (!run_own_valid(name)) return;
    file_of(file, name, about);
    home_remove(home, file);
    file_of(file, name, documents);
    home_remove(home, file);
    file_of(file, name, listed);
    home_remove(home, file);
}

// An older program may have replaced the text, and left the list.
json_t *named_texts_files(const struct home *home, const char *name, uint64_t size)
{
    char file[FILE_NAME];
    uint8_t *bytes;
    size_t length, i;
    const json_t *entry;
    if (!run_own_valid(name)) return NULL;
    file_of(file, name, listed);
    if (home_read(home, file, LIST_LIMIT, &bytes, &length)) return NULL;
    json_t *files = json_loadb((const char *)bytes, length, 0, NULL);
    bool good = json_array_size(files) > 0;
    free(bytes);
    json_array_foreach(files, i, entry)
    {
        const json_int_t part = json_integer_value(json_object_get(entry, "bytes"));
        good = good && json_is_string(json_object_get(entry, "name")) && part > 0 && (uint64_t)part <= size;
        size -= good ? (uint64_t)part : 0;
    }
    if (good && !size) return files;
    json_decref(files);
    return NULL;
}

// ---- for runs ----

int named_texts_open(const struct home *home, const char *name)
{
    char file[FILE_NAME], path[HOME_PATH_SIZE + 256];
    if (!run_own_valid(name)) return -1;
    file_of(file, name, documents);
    home_file(home, file, path);
    return open(path, O_RDONLY | O_CLOEXEC);
}

struct core_hash named_texts_root(const struct named_texts *data, const struct dataset *tokens)
{
    static const char domain[] = "mycel own text v1";
    const struct core_hash parts[] = {data->salt, hash_bytes(tokens->train, tokens->train_size),
                                      hash_bytes(tokens->held_out, tokens->held_out_size)};
    uint8_t bytes[sizeof domain + sizeof parts];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_bytes(&w, domain, sizeof domain);
    for (int i = 0; i < 3; i++) write_hash(&w, &parts[i]);
    check(!w.overflowed);
    return hash_bytes(bytes, w.size);
}

bool named_texts_is_offer(const struct home *home, const char *name)
{
    char file[RUN_OWN_SIZE + sizeof "offers//offer"];
    if (!run_own_valid(name)) return false;
    snprintf(file, sizeof file, "offers/%s/offer", name);
    return home_has(home, file);
}
