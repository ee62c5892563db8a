#include "llm/node/documents/text_set.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/sign.h"
#include "llm/model/text/documents.h"
#include "core/utf8.h"
#include "llm/node/documents/named_texts.h"
#include "node/store/shared_files.h"

// Without control characters, whatever the program sent.
static void copy_text(char out[TEXT_SOURCE_NAME], const char *text)
{
    size_t size = 0;
    for (const char *c = text; *c && size + 1 < TEXT_SOURCE_NAME; c++)
        if ((unsigned char)*c >= ' ' && *c != 127) out[size++] = *c;
    out[utf8_whole((struct slice){(const uint8_t *)out, size})] = 0;
}

static void copy_name(char out[TEXT_SOURCE_NAME], const char *name)
{
    const char *slash = strrchr(name, '/');
    copy_text(out, slash ? slash + 1 : name);
}

struct slice text_source_label(const struct text_source *s, char out[TEXT_SOURCE_LABEL])
{
    const char *dot = strrchr(s->name, '.');
    const int stem = (int)(dot && dot > s->name ? (size_t)(dot - s->name) : strlen(s->name));
    const int size = snprintf(out, TEXT_SOURCE_LABEL, "%s%s%.*s", s->folder, s->folder[0] ? "/" : "", stem, s->name);
    return (struct slice){(const uint8_t *)out, (size_t)size};
}

// {"name", "folder", "bytes"}
static bool read_file(const json_t *file, struct text_source *s)
{
    const char *name = json_string_value(json_object_get(file, "name"));
    const char *folder = json_string_value(json_object_get(file, "folder"));
    const json_int_t bytes = json_integer_value(json_object_get(file, "bytes"));
    if (!name || bytes <= 0) return false;
    copy_name(s->name, name);
    if (folder) copy_text(s->folder, folder);
    s->bytes = (uint64_t)bytes;
    return true;
}

// Adds zeroed sources. NULL: no memory.
static struct text_source *add_sources(struct text_set *t, size_t count)
{
    struct text_source *grown = realloc(t->sources, (t->source_count + count) * sizeof *grown);
    if (!grown) return NULL;
    t->sources = grown;
    t->source_count += (uint32_t)count;
    return memset(grown + t->source_count - count, 0, count * sizeof *grown);
}

// Adds a source for each file of a named text, or one for all of them where `room` is too small.
static bool add_named(struct text_set *t, const struct home *home, const char *name, const char *title, size_t room)
{
    struct stat about;
    const int file = named_texts_open(home, name);
    const bool found = file >= 0 && !fstat(file, &about);
    if (file >= 0) close(file);
    if (!found) return false;
    json_t *files = named_texts_files(home, name, (uint64_t)about.st_size);
    const size_t count = files && json_array_size(files) <= room ? json_array_size(files) : 1;
    struct text_source *s = add_sources(t, count);
    for (size_t i = 0; s && i < count; i++) {
        if (count == 1 || !read_file(json_array_get(files, i), &s[i])) {
            copy_name(s[i].name, title ? title : name);
            s[i].bytes = (uint64_t)about.st_size;
        }
        memcpy(s[i].named, name, strlen(name) + 1);
        s[i].from = i ? s[i - 1].from + s[i - 1].bytes : 0;
        s[i].time = about.st_mtim;
    }
    json_decref(files);
    return s != NULL;
}

static bool add_source(struct text_set *t, const struct home *home, const json_t *source, size_t room)
{
    const char *text = json_string_value(json_object_get(source, "text"));
    const char *object = json_string_value(json_object_get(source, "object"));
    if (text) return add_named(t, home, text, json_string_value(json_object_get(source, "title")), room);
    struct text_source *s = add_sources(t, 1);
    return s && read_file(source, s) && (!object || hex_decode(s->object.bytes, CORE_HASH_SIZE, object));
}

struct text_set *text_set_new(const struct home *home, const json_t *sources, const struct stat *file,
                              enum passage_cutting cutting)
{
    const size_t count = json_array_size(sources);
    struct text_set *t = count && count <= DOCUMENT_FILES_MAX ? calloc(1, sizeof *t) : NULL;
    if (!t) return NULL;
    t->file = *file;
    t->cutting = cutting;
    for (size_t i = 0; i < count; i++) {
        // mycel 1.0 took a named text as one document.
        const size_t room = cutting == CUTTING_1_0 ? 1 : DOCUMENT_FILES_MAX - t->source_count - (count - 1 - i);
        if (add_source(t, home, json_array_get(sources, i), room)) continue;
        text_set_free(t);
        return NULL;
    }
    return t;
}

void text_set_free(struct text_set *t)
{
    if (!t) return;
    word_index_close(t->words);
    passages_free(&t->passages);
    packed_embeddings_close(&t->embeddings);
    free(t->sources);
    free(t->bytes);
    free(t);
}

static bool same_time(struct timespec a, struct timespec b)
{
    return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

static bool same_sources(const struct text_set *a, const struct text_set *b)
{
    return a->cutting == b->cutting && a->source_count == b->source_count &&
           memcmp(a->sources, b->sources, a->source_count * sizeof *a->sources) == 0;
}

bool text_set_same_files(const struct text_set *a, const struct text_set *b)
{
    const struct stat *x = &a->file, *y = &b->file;
    return x->st_dev == y->st_dev && x->st_ino == y->st_ino && x->st_size == y->st_size &&
           same_time(x->st_mtim, y->st_mtim) && same_time(x->st_ctim, y->st_ctim) && same_sources(a, b);
}

bool text_set_equal(const struct text_set *a, const struct text_set *b)
{
    return hash_equal(&a->hash, &b->hash) && same_sources(a, b);
}

static enum core_err copy_file(struct text_set *t, uint64_t from, int file, uint64_t begin, uint64_t size)
{
    for (uint64_t at = 0; at < size;) {
        const ssize_t n = pread(file, t->bytes + from + at, size - at, (off_t)(begin + at));
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) return CORE_ERR_IO;
        at += (uint64_t)n;
    }
    return CORE_ERR_OK;
}

// Is it behind the program's file?
static bool is_apart(const struct text_source *s)
{
    return s->named[0] || !hash_is_zero(&s->object);
}

// Copies the sources of an object, which are next to each other. Returns their number; 0: an error.
static uint32_t copy_object(struct text_set *t, uint64_t at, struct shared_store *store, uint32_t first)
{
    const struct core_hash *root = &t->sources[first].object;
    struct slice all;
    uint64_t size = 0;
    uint32_t end = first;
    while (end < t->source_count && hash_equal(&t->sources[end].object, root)) size += t->sources[end++].bytes;
    if (shared_store_map(store, root, &all)) return 0;
    const bool good = size <= all.size;
    if (good) memcpy(t->bytes + at, all.data, size);
    shared_store_unmap(all);
    return good ? end - first : 0;
}

// Copies all texts, since a program could change or shorten its file at any time: that file first.
static enum core_err copy_all(struct text_set *t, const struct home *home, struct shared_store *store, int file)
{
    uint64_t at = (uint64_t)t->file.st_size;
    if (file >= 0 && !S_ISREG(t->file.st_mode)) return CORE_ERR_UNSUPPORTED;
    t->size = at;
    for (uint32_t i = 0; i < t->source_count; i++) {
        if (t->sources[i].bytes > TEXT_SET_BYTES) return CORE_ERR_TOO_LARGE;  // so that no sum overflows
        t->size += is_apart(&t->sources[i]) ? t->sources[i].bytes : 0;
    }
    if (t->size > TEXT_SET_BYTES) return CORE_ERR_TOO_LARGE;
    if (!(t->bytes = malloc(t->size + 1))) return CORE_ERR_NO_MEMORY;
    enum core_err err = file >= 0 ? copy_file(t, 0, file, 0, at) : CORE_ERR_OK;
    for (uint32_t i = 0; !err && i < t->source_count; i++) {
        const struct text_source *s = &t->sources[i];
        const int named = s->named[0] ? named_texts_open(home, s->named) : -1;
        if (!hash_is_zero(&s->object)) {
            const uint32_t count = copy_object(t, at, store, i);
            if (!count) return CORE_ERR_NOT_FOUND;
            for (uint32_t k = 0; k < count; k++) at += t->sources[i + k].bytes;
            i += count - 1;
        }
        if (!s->named[0]) continue;
        err = named >= 0 ? copy_file(t, at, named, s->from, s->bytes) : CORE_ERR_NOT_FOUND;
        if (named >= 0) close(named);
        at += s->bytes;
    }
    return err;
}

static enum core_err index_words(struct text_set *t)
{
    char(*labels)[TEXT_SOURCE_LABEL] = malloc(t->source_count * sizeof *labels);
    struct slice *names = labels ? malloc(t->source_count * sizeof *names) : NULL;
    uint64_t seed;
    random_bytes(&seed, sizeof seed);
    for (uint32_t i = 0; names && i < t->source_count; i++) names[i] = text_source_label(&t->sources[i], labels[i]);
    const enum core_err err = names ? word_index_open(&t->words, &t->passages, names, seed) : CORE_ERR_NO_MEMORY;
    free(names);
    free(labels);
    return err;
}

enum core_err text_set_read(struct text_set *t, const struct home *home, struct shared_store *store, int file)
{
    enum core_err err = copy_all(t, home, store, file);
    uint64_t at = 0, apart = (uint64_t)t->file.st_size;
    for (uint32_t i = 0; !err && i < t->source_count; i++) {
        const struct text_source *s = &t->sources[i];
        uint64_t *from = is_apart(s) ? &apart : &at;
        if (s->bytes > (is_apart(s) ? t->size : (uint64_t)t->file.st_size) - *from) return CORE_ERR_MALFORMED;
        err = passages_add(&t->passages, (struct slice){t->bytes + *from, s->bytes}, i, t->cutting);
        *from += s->bytes;
    }
    if (err) return err;
    if (t->passages.full) return CORE_ERR_TOO_LARGE;
    if (!t->passages.count) return CORE_ERR_TOO_SHORT;
    passages_trim(&t->passages);
    t->hash = hash_bytes(t->bytes, t->size);
    t->suited = encoder_for_passages(&t->passages);
    return index_words(t);
}
