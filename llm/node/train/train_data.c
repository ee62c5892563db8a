#include "llm/node/train/train_data.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "llm/hip/device.h"
#include "llm/node/documents/named_texts.h"
#include "llm/node/documents/run_documents.h"
#include "node/store/shared_files.h"

enum { PIECE = 1 << 20 };

enum core_err train_file_cut(struct train_file *file, int64_t from, uint64_t most, uint8_t **bytes, size_t *size)
{
    struct stat st;
    if (file->fd < 0 || fstat(file->fd, &st) || !S_ISREG(st.st_mode)) return CORE_ERR_USAGE;
    if (st.st_nlink || from < 0 || from >= st.st_size) return CORE_ERR_USAGE;
    if ((uint64_t)(st.st_size - from) > most) return CORE_ERR_TOO_LARGE;
    *size = (size_t)(st.st_size - from);
    *bytes = malloc(*size);
    enum core_err err = *bytes ? file_read_at(file->fd, *bytes, *size, (uint64_t)from) : CORE_ERR_NO_MEMORY;
    if (!err && ftruncate(file->fd, from)) err = CORE_ERR_IO;
    if (err || from) return err;
    close(file->fd);
    file->fd = -1;
    return CORE_ERR_OK;
}

// Copies plain text from a file, or from the upload.
static enum core_err copy_plain(struct train_data *d, struct train_parts *out)
{
    struct stat st;
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < d->parts && !err; i++) err = train_parts_write(out, i, d->bytes[i], d->size[i]);
    if (err || d->file.fd < 0) return err;
    if (fstat(d->file.fd, &st) || !S_ISREG(st.st_mode)) return CORE_ERR_UNSUPPORTED;
    const uint64_t size = (uint64_t)st.st_size, from = d->file.held_out_from ? d->file.held_out_from : size;
    uint8_t *piece = malloc(PIECE);
    if (!piece) return CORE_ERR_NO_MEMORY;
    for (uint64_t at = 0; at < size && !err;) {
        const uint64_t end = at < from ? from : size;
        const size_t now = end - at < PIECE ? (size_t)(end - at) : PIECE;
        err = file_read_at(d->file.fd, piece, now, at);
        if (!err) err = train_parts_write(out, at >= from, piece, now);
        at += now;
    }
    free(piece);
    return err;
}

// Without a given held-out part, takes the last tenth.
static void split(struct train_parts *parts)
{
    const struct dataset data = data_split(NULL, parts->sizes[0]);
    parts->sizes[0] = data.train_size;
    parts->sizes[1] = data.held_out_size;
}

static enum core_err write_parts(struct train_data *d, struct shared_store *store, struct base_models *bases,
                                 struct run_spec *spec, struct train_parts *parts, char *why)
{
    const bool documents = d->file.fd >= 0 && !d->file.plain;
    if (d->text.state == RUN_TEXT_READY) {  // a stored data set
        const enum core_err err = train_data_repack(&d->text.data, spec_model(spec), parts);
        run_text_release(&d->text);
        return err ? err : train_parts_end(parts);
    }
    if (!documents && spec->has_base) {
        snprintf(why, CONFIG_WHY_SIZE, "a language model takes documents, not plain text");
        return CORE_ERR_USAGE;
    }
    enum core_err err = documents ? train_data_tokens(d, store, bases, spec, parts, why) : copy_plain(d, parts);
    if (!err) err = train_parts_end(parts);
    if (!err && !spec->has_base && parts->sizes[1] == 0) split(parts);
    return err;
}

// Large texts aren't searched: everybody would need them a second time.
static enum core_err store_documents(const struct train_data *d, struct shared_store *store, struct run_spec *spec)
{
    struct stat st;
    // The nearest rows of its table would take the place of a classifier's answer.
    if (d->labels) {
        spec->searched = !spec->own_text[0];
        spec->documents = (struct core_hash){0};
        return CORE_ERR_OK;
    }
    if (!d->files || d->file.fd < 0 || d->file.plain || !spec->has_base || spec->own_text[0]) return CORE_ERR_OK;
    if (fstat(d->file.fd, &st)) return CORE_ERR_IO;
    const uint64_t size = d->file.held_out_from ? d->file.held_out_from : (uint64_t)st.st_size;
    if (size > RUN_DOCUMENTS_MOST) return CORE_ERR_OK;
    const enum core_err err = run_documents_store(store, d->file.fd, size, d->files, &spec->documents);
    spec->searched = !err;
    return err;
}

// Training without tokens that count would seem to succeed, since its loss is 0.
static enum core_err check_learns(const struct dataset *data, struct run_spec *spec, char *why)
{
    if (!data->train_index) return CORE_ERR_OK;
    if (!data->held_out_index->learned) spec->val_every = 0;  // the same for its held-out loss
    if (data->train_index->learned) return CORE_ERR_OK;
    snprintf(why, CONFIG_WHY_SIZE, "there is nothing to learn in the text: no answer of an assistant");
    return CORE_ERR_UNSUPPORTED;
}

static enum core_err check_text(const struct run_text *text, struct run_spec *spec, char *why)
{
    const enum core_err err = data_check(&text->data, spec_model(spec), why);
    return err ? err : check_learns(&text->data, spec, why);
}

static enum core_err find_own(struct train_data *d, const struct run_spec *spec, struct named_texts *own, char *why)
{
    enum core_err err = named_texts_find(d->home, spec->own_text, own);
    d->file = (struct train_file){.fd = err ? -1 : named_texts_open(d->home, spec->own_text), .ours = true};
    if (d->file.fd < 0) err = CORE_ERR_NOT_FOUND;
    if (err) snprintf(why, CONFIG_WHY_SIZE, "text '%s' not found", spec->own_text);
    return err;
}

static enum core_err store_text(struct train_data *d, struct shared_store *store, struct run_spec *spec,
                                const struct train_parts *parts)
{
    const bool is_plain = !d->talks && !data_packed(&d->text.data, spec_model(spec)) && !spec_retention(spec)->general;
    spec->dataset = (struct core_hash){0};
    if (d->may_shard && is_plain && parts->sizes[0] >= (uint64_t)DATA_SHARDS_LEAST * DATA_SHARD_BYTES)
        return train_shards_make(d, store, spec, parts->fd, d->file.held_out_from || d->parts > 1);
    return d->is_dry ? CORE_ERR_OK : shared_store_put_parts(store, parts->fd, parts->sizes, 2, &spec->dataset);
}

// A stored dataset may be a list of shards.
static enum core_err open_stored(struct train_data *d, struct shared_store *store, struct run_spec *spec, char *why)
{
    struct slice list = {0};
    uint8_t *bytes = run_text_read_list(store, &spec->dataset, &list.size);
    list.data = bytes;
    *spec_shards(spec) = (struct data_shards){0};
    const bool is_list = bytes && data_shards_read(list, spec_shards(spec));
    free(bytes);
    if (!is_list || d->may_shard) return run_text_open(store, spec, &d->text);
    (void)snprintf(why, CONFIG_WHY_SIZE, "this data set has shards, which --epochs and --seed alone can't read");
    return CORE_ERR_UNSUPPORTED;
}

static enum core_err make_once(struct train_data *d, struct shared_store *store, struct base_models *bases,
                               struct run_spec *spec, char *why)
{
    const bool own = spec->own_text[0];
    struct train_parts *parts = calloc(1, sizeof *parts);
    if (!parts) return CORE_ERR_NO_MEMORY;
    parts->cancelled = d->cancelled;
    enum core_err err = shared_store_new_file(store, &parts->fd);
    if (!err) {
        err = write_parts(d, store, bases, spec, parts, why);
        if (!err) err = run_text_of_file(parts->fd, parts->sizes, spec_model(spec), &d->text);
        if (!err) err = check_text(&d->text, spec, why);
        if (!err && !own) err = store_text(d, store, spec, parts);
        if (!err && !d->is_dry) err = store_documents(d, store, spec);
        if (err == CORE_ERR_TOO_LARGE)
            snprintf(why, CONFIG_WHY_SIZE,
                     "data set too large: it takes %.1f GB, and the limit is 34 with conversations, --epochs or --seed",
                     (double)(parts->sizes[0] + parts->sizes[1]) / 1e9);
        close(parts->fd);
    }
    free(parts);
    return err;
}

// A text that is too short to hold a part out is learned as a lesson.
static enum core_err make(struct train_data *d, struct shared_store *store, struct base_models *bases,
                          struct run_spec *spec, char *why)
{
    const enum core_err err = make_once(d, store, bases, spec, why);
    if (err != CORE_ERR_TOO_SHORT || d->lesson || !run_spec_pretrained(spec) || d->file.fd < 0) return err;
    run_text_release(&d->text);
    d->lesson = true;
    why[0] = 0;
    return make_once(d, store, bases, spec, why);
}

enum core_err train_data_make(struct train_data *d, struct shared_store *store, struct base_models *bases,
                              struct run_spec *spec, char *why)
{
    struct named_texts own;
    enum core_err err = CORE_ERR_OK;
    if (spec->own_text[0]) {
        err = find_own(d, spec, &own, why);
        if (!err) err = make(d, store, bases, spec, why);
        d->no_text = err && !core_error_is_shortage(err) && err != CORE_ERR_IO;
        if (!err) d->text.own_root = named_texts_root(&own, &d->text.data);
        return err;
    }
    if (d->file.fd >= 0 || d->parts > 0) return make(d, store, bases, spec, why);
    err = train_data_context(bases, spec, why);
    if (!err) err = open_stored(d, store, spec, why);
    const uint64_t window = err ? 0 : data_packed(&d->text.data, spec_model(spec));
    if (window > 2 && window <= HIP_MAX_CONTEXT + 1 && window != spec_model(spec)->context + 1)
        return make_once(d, store, bases, spec, why);
    return err ? err : check_text(&d->text, spec, why);
}

static bool is_short(int fd)
{
    struct stat st;
    return fd >= 0 && !fstat(fd, &st) && st.st_size <= LESSON_SHORT;
}

bool train_data_brief(const struct home *home, const char *name, const struct train_file *file)
{
    struct named_texts own;
    if (file->fd >= 0) return !file->plain && !file->held_out_from && is_short(file->fd);
    if (!name || named_texts_find(home, name, &own) || own.stays) return false;
    const int fd = named_texts_open(home, own.name);
    const bool brief = is_short(fd);
    if (fd >= 0) close(fd);
    return brief;
}

void train_data_free(struct train_data *d)
{
    run_text_release(&d->text);
    json_decref(d->files);
    free(d->bytes[0]);
    free(d->bytes[1]);
    free((void *)d->mix.documents.data);
    free(d->lesson_parts.bytes);
    if (d->file.fd >= 0) close(d->file.fd);
}
