// Tokens of a language model's text: documents in, the two parts of a dataset out.
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/files/base.h"
#include "llm/model/text/documents.h"
#include "llm/model/text/lesson_windows.h"
#include "llm/model/text/row_packer.h"
#include "llm/model/text/test_rows.h"
#include "llm/node/models/base_models.h"
#include "llm/node/train/lesson/lesson_retention.h"
#include "llm/node/train/train_data.h"
#include "node/store/shared_files.h"

enum {
    WRITTEN_OUT = 1 << 26,  // interval in bytes at which the disk is asked to write
    TOKEN_BYTES = 12,       // more than a token usually has
};

// ---- output ----

static enum core_err flush(struct train_parts *p)
{
    if (p->cancelled && atomic_load(p->cancelled)) return CORE_ERR_INTERRUPTED;
    const enum core_err err = file_write(p->fd, (struct slice){p->buffer, p->used});
    const uint64_t size = p->sizes[0] + p->sizes[1], before = size - p->used;
    if (!err && size / WRITTEN_OUT > before / WRITTEN_OUT) file_write_out(p->fd, 0, size);
    p->used = 0;
    return err;
}

enum core_err train_parts_write(void *parts, uint32_t part, const void *data, size_t size)
{
    struct train_parts *p = parts;
    const uint8_t *at = data;
    enum core_err err = CORE_ERR_OK;
    check(part == 1 || p->sizes[1] == 0);
    while (size > 0 && !err) {
        const size_t room = sizeof p->buffer - p->used, now = size < room ? size : room;
        memcpy(p->buffer + p->used, at, now);
        p->used += now;
        p->sizes[part] += now;
        at += now;
        size -= now;
        if (p->used == sizeof p->buffer) err = flush(p);
    }
    return err;
}

enum core_err train_parts_end(struct train_parts *parts)
{
    return flush(parts);
}

static enum core_err write_held_out(void *parts, uint32_t part, const void *data, size_t size)
{
    return part == 1 ? train_parts_write(parts, part, data, size) : CORE_ERR_OK;
}

static enum core_err write_to_memory(void *tokens, uint32_t part, const void *data, size_t size)
{
    (void)part;
    return chat_tokens_append(tokens, data, size / sizeof(uint32_t), true);
}

static enum core_err write_nothing(void *context, uint32_t part, const void *data, size_t size)
{
    (void)context, (void)part, (void)data, (void)size;
    return CORE_ERR_OK;
}

// ---- documents ----

// Packs a lesson into windows, from which its length follows with or without retention. If there are general windows,
// too, it has retention, and both kinds are written.
static enum core_err pack_lesson(struct train_data *d, const struct chat *chat, struct run_spec *spec,
                                 struct train_parts *out, char *why)
{
    struct chat_tokens kept = {0};
    const struct corpus_sink memory = {.write = write_to_memory, .context = &kept};
    const uint32_t context = spec_model(spec)->context;
    struct lesson_windows_count own, general = {0};
    enum core_err err = lesson_windows_make(chat, d->lesson_parts.apart, context, &memory, &own, why);
    if (!err && own.windows && d->mix.documents.size)
        err = lesson_windows_make(chat, d->mix.documents, context, &memory, &general, why);
    if (!err) d->epoch_tokens = (uint64_t)own.windows * context / own.epochs;
    if (!err && general.windows) {
        *spec_retention(spec) = lesson_retention_of(spec_model(spec), general.windows);
        err = train_parts_write(out, 0, kept.tokens, kept.count * sizeof *kept.tokens);
    }
    free(kept.tokens);
    return err;
}

enum core_err train_data_repack(const struct dataset *data, const struct model_config *config, struct train_parts *out)
{
    const struct corpus_sink sink = {.write = train_parts_write, .context = out};
    const uint32_t window = (uint32_t)data_packed(data, config);
    struct row_packer *packer = row_packer_new(config->context, &sink);
    if (!packer) return CORE_ERR_NO_MEMORY;
    enum core_err err = row_packer_add_packed(packer, 0, (struct slice){data->train, data->train_size}, window);
    if (!err) err = row_packer_add_packed(packer, 1, (struct slice){data->held_out, data->held_out_size}, window);
    if (!err) err = row_packer_end(packer);
    row_packer_free(packer);
    return err;
}

static enum core_err tokenise(struct train_data *d, struct base_models *bases, struct base *base, struct slice given,
                              const struct slice documents[2], struct run_spec *spec, struct train_parts *out,
                              char *why)
{
    const struct tokenizer *tokenizer;
    struct chat chat;
    // With epochs, a lesson has only its choice of held-out questions.
    const bool lesson = d->lesson_parts.bytes && !spec->epochs.count;
    enum core_err err = base_tokenizer(bases, base, &tokenizer, why);
    if (err) return err;
    // Without a usable template, documents with messages are refused; all others are accepted.
    const bool talks = chat_open(&chat, model_base_file(base->model), tokenizer, NULL, why) == CORE_ERR_OK;
    why[0] = 0;
    if (lesson && talks && (d->retains || !d->mix.documents.size)) err = pack_lesson(d, &chat, spec, out, why);
    const struct corpus_sink parts = {.write = spec_retention(spec)->general ? write_held_out : train_parts_write,
                                      .context = out};
    // A short private text isn't packed, since it may be too short to hold a part out.
    const bool packs = spec->packed && d->talks && !lesson && !(spec->own_text[0] && d->brief);
    struct row_packer *packer = packs ? row_packer_new(spec_model(spec)->context, &parts) : NULL;
    struct corpus_sink sink = packer ? row_packer_sink(packer) : parts;
    if (packs && !packer) err = CORE_ERR_NO_MEMORY;
    // A lesson's parts have its rows several times, and joined.
    const struct corpus_sink counter = {.write = write_nothing, .lengths = &d->lengths};
    d->lengths = (struct corpus_lengths){.window = spec_model(spec)->context + 1};
    if (!d->lesson_parts.bytes) sink.lengths = &d->lengths;
    if (!err && d->lesson_parts.bytes && d->talks && talks)
        err = corpus_tokenise(tokenizer, &chat, given, &counter, why);
    if (!err)
        err = corpus_make(tokenizer, talks ? &chat : NULL, documents[0], documents[1], lesson ? NULL : &d->mix, &sink,
                          &d->summary, why);
    if (!err && packer) err = row_packer_end(packer);
    row_packer_free(packer);
    if (!err && lesson && !d->epoch_tokens) d->epoch_tokens = out->sizes[0] / sizeof(uint32_t) / d->lesson_parts.turns;
    chat_close(&chat);
    return err;
}

// The text that the command line makes for a byte model (llm/tools/data/written.c): documents one after another, with
// one line for each message.
static enum core_err plain_text(struct slice documents, uint32_t part, struct train_parts *out)
{
    struct reader r;
    struct document_piece piece;
    uint8_t last = '\n';
    enum core_err err = documents_open(&r, documents);
    while (!err && documents_next(&r, &piece)) {
        if (documents_has_role(&piece, DOCUMENT_BAD_ANSWER)) continue;
        if (piece.text.size) {
            err = train_parts_write(out, part, piece.text.data, piece.text.size);
            last = piece.text.data[piece.text.size - 1];
        }
        if (err || piece.kind == DOCUMENT_TEXT || last == '\n') continue;
        last = '\n';
        err = train_parts_write(out, part, &last, 1);
    }
    return !err && r.failed ? CORE_ERR_MALFORMED : err;
}

// The client's own file could be cut short meanwhile, which would crash a mapping, so a copy is mapped.
static enum core_err take_copy(struct train_file *file, uint64_t size, struct shared_store *store,
                               const _Atomic bool *cancelled)
{
    int copy;
    enum core_err err = shared_store_new_file(store, &copy);
    if (err) return err;
    err = file_copy(file->fd, size, copy, cancelled);
    close(err ? copy : file->fd);
    if (err) return err;
    file->fd = copy;
    file->ours = true;
    return CORE_ERR_OK;
}

static enum core_err map_documents(struct train_data *d, struct shared_store *store, struct slice *out)
{
    struct train_file *file = &d->file;
    struct stat st;
    if (fstat(file->fd, &st) || !S_ISREG(st.st_mode)) return CORE_ERR_UNSUPPORTED;
    if (st.st_size == 0) return CORE_ERR_TOO_SHORT;
    const size_t size = (size_t)st.st_size;
    enum core_err err = file->ours ? CORE_ERR_OK : take_copy(file, size, store, d->cancelled);
    if (err) return err;
    void *at = mmap(NULL, size, PROT_READ, MAP_SHARED, file->fd, 0);
    if (at == MAP_FAILED) return core_error_from_errno(errno);
    *out = (struct slice){at, size};
    return CORE_ERR_OK;
}

enum core_err train_data_context(struct base_models *bases, const struct run_spec *spec, char *why)
{
    struct base *base = NULL;
    if (!run_spec_pretrained(spec) || base_hold(bases, &spec->base, &base, why))
        return CORE_ERR_OK;  // other members have it
    const uint32_t most = model_base_config(base->model)->context;
    base_release(bases, base);
    if (spec_model(spec)->context <= most) return CORE_ERR_OK;
    snprintf(why, CONFIG_WHY_SIZE, "the context of %s is at most %u tokens, not %u", spec_model(spec)->name, most,
             spec_model(spec)->context);
    return CORE_ERR_USAGE;
}

// Replaces the documents by the two parts of a lesson, if they are one.
static enum core_err take_lesson(struct train_data *d, const struct run_spec *spec, struct slice documents[2])
{
    free(d->lesson_parts.bytes);
    const struct lesson_mix mix = {d->mix.documents, d->mix.percent};
    const enum core_err err =
        lesson_parts_make(&d->lesson_parts, documents[0], &mix, (spec_model(spec)->context + 1) * TOKEN_BYTES);
    if (err || !d->lesson_parts.train.size) return err;
    documents[0] = spec->epochs.count ? d->lesson_parts.apart : d->lesson_parts.train;
    documents[1] = d->lesson_parts.held_out;
    return CORE_ERR_OK;
}

enum core_err train_data_tokens(struct train_data *d, struct shared_store *store, struct base_models *bases,
                                struct run_spec *spec, struct train_parts *out, char *why)
{
    struct base *base = NULL;
    struct slice file = {0};
    enum core_err err = CORE_ERR_OK;
    *spec_retention(spec) = (struct retention){0};
    if (spec->has_base) err = base_hold(bases, &spec->base, &base, why);
    if (!err) err = train_data_context(bases, spec, why);
    if (!err) err = map_documents(d, store, &file);
    const uint64_t from =
        d->file.held_out_from && d->file.held_out_from < file.size ? d->file.held_out_from : file.size;
    struct slice documents[2] = {{file.data, from},
                                 d->parts ? (struct slice){d->bytes[0], d->size[0]}
                                          : (struct slice){file.data + from, file.size - from}};
    d->talks = !err && base && corpus_has_talks(documents[0]);
    d->labels = d->talks && (d->tested || test_rows_have_labels(documents[0]));
    d->brief = documents[0].size <= LESSON_SHORT && !documents[1].size;
    if (!err && base && d->lesson && !documents[1].size) err = take_lesson(d, spec, documents);
    if (!err)
        err = base ? tokenise(d, bases, base, (struct slice){file.data, from}, documents, spec, out, why)
                   : plain_text(documents[0], 0, out);
    if (!err && !base && documents[1].size) err = plain_text(documents[1], 1, out);
    shared_store_unmap(file);
    base_release(bases, base);
    spec->held_out.tokens = d->summary.tokens[1];
    spec->held_out.bytes = d->summary.bytes[1];
    return err;
}
