#include "bench/base.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "llm/model/files/base.h"
#include "llm/model/text/row_packer.h"
#include "llm/model/text/tokenizer.h"

static const char *const texts[2] = {".cache/data/plays-train.txt", ".cache/data/plays-held-out.txt"};

// Empty where it can't be read.
static struct slice map_file(const char *path)
{
    struct stat s;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    void *at = fd >= 0 && fstat(fd, &s) == 0 && s.st_size > 0
                   ? mmap(NULL, (size_t)s.st_size, PROT_READ, MAP_SHARED, fd, 0)
                   : MAP_FAILED;
    if (fd >= 0) close(fd);
    return at == MAP_FAILED ? (struct slice){0} : (struct slice){at, (size_t)s.st_size};
}

static void unmap(struct slice file)
{
    if (file.size) munmap((void *)(uintptr_t)file.data, file.size);
}

static void set_data(struct bench_base *b, size_t train_tokens, size_t held_out_tokens)
{
    b->data = (struct dataset){.train = (const uint8_t *)b->tokens[0],
                               .train_size = train_tokens * sizeof(uint32_t),
                               .held_out = (const uint8_t *)b->tokens[1],
                               .held_out_size = held_out_tokens * sizeof(uint32_t)};
}

static enum core_err read_texts(struct bench_base *b, const struct gguf *keys, char *why)
{
    struct tokenizer *tokenizer = NULL;
    size_t counts[2] = {0};
    enum core_err err = tokenizer_open(&tokenizer, keys, why);
    for (int i = 0; !err && i < 2; i++) {
        const struct slice text = map_file(texts[i]);
        if (!text.size) {
            snprintf(why, CONFIG_WHY_SIZE, "no text: ./quickstart --build-only puts %s there", texts[i]);
            err = CORE_ERR_NOT_FOUND;
        } else {
            err = tokenizer_encode(tokenizer, text, false, &b->tokens[i], &counts[i]);
        }
        unmap(text);
    }
    tokenizer_close(tokenizer);
    set_data(b, counts[0], counts[1]);
    return err;
}

static enum core_err append_tokens(void *parts, uint32_t part, const void *data, size_t size)
{
    return chat_tokens_append((struct chat_tokens *)parts + part, data, size / sizeof(uint32_t), true);
}

static struct slice map_part(const char *folder, const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return map_file(path);
}

static enum core_err read_rows(struct bench_base *b, const char *folder, uint32_t context, char *why)
{
    struct tokenizer *tokenizer = NULL;
    struct chat chat = {0};
    struct chat_tokens parts[2] = {{0}};
    struct corpus_summary summary;
    const struct slice train = map_part(folder, "train"), held_out = map_part(folder, "held-out");
    const struct corpus_sink windows = {.write = append_tokens, .context = parts};
    struct row_packer *packer = row_packer_new(context, &windows);
    check(packer);
    const struct corpus_sink rows = row_packer_sink(packer);
    enum core_err err = tokenizer_open(&tokenizer, model_base_file(b->base), why);
    if (!err) err = chat_open(&chat, model_base_file(b->base), tokenizer, NULL, why);
    if (!err) err = corpus_make(tokenizer, &chat, train, held_out, NULL, &rows, &summary, why);
    if (!err) err = row_packer_end(packer);
    row_packer_free(packer);
    chat_close(&chat);
    tokenizer_close(tokenizer);
    unmap(train);
    unmap(held_out);
    for (int i = 0; i < 2; i++) b->tokens[i] = parts[i].tokens;
    set_data(b, parts[0].count, parts[1].count);
    return err;
}

bool bench_base_open(struct bench_base *b, const char *path, uint32_t context, uint32_t batch)
{
    return bench_base_open_rows(b, path, NULL, context, batch);
}

bool bench_base_open_rows(struct bench_base *b, const char *path, const char *folder, uint32_t context, uint32_t batch)
{
    char why[CONFIG_WHY_SIZE] = "";
    *b = (struct bench_base){.file = map_file(path)};
    enum core_err err = b->file.size ? model_base_open(&b->base, b->file, why) : CORE_ERR_NOT_FOUND;
    if (!err) err = folder ? read_rows(b, folder, context, why) : read_texts(b, model_base_file(b->base), why);
    if (!err) {
        b->weights = model_base_weights(b->base);
        b->config = *model_base_config(b->base);
        b->config.context = context;
        b->config.batch = batch;
        b->config.adapter = (struct adapter){.rank = 8, .alpha = 16, .targets = PROJECTIONS_ALL};
        err = data_check(&b->data, &b->config, why);
    }
    if (!err) return true;
    fprintf(stderr, "mycel bench: %s: %s%s%s\n", path, core_error_text(err), *why ? ": " : "", why);
    bench_base_close(b);
    return false;
}

bool bench_base_open_tokens(struct bench_base *b, const char *path)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct gguf *keys = NULL;
    *b = (struct bench_base){.file = map_file(path)};
    enum core_err err = b->file.size ? gguf_open(&keys, b->file, why) : CORE_ERR_NOT_FOUND;
    if (!err) err = read_texts(b, keys, why);
    if (!err) b->config.vocab = (uint32_t)gguf_find_key(keys, "tokenizer.ggml.tokens")->count;
    gguf_close(keys);
    if (!err) return true;
    (void)fprintf(stderr, "mycel bench: %s: %s%s%s\n", path, core_error_text(err), *why ? ": " : "", why);
    bench_base_close(b);
    return false;
}

bool bench_base_open_small(struct bench_base *b)
{
    *b = (struct bench_base){.config = *config_preset("small"), .bytes = {map_file(texts[0]), map_file(texts[1])}};
    b->data = (struct dataset){.train = b->bytes[0].data,
                               .train_size = b->bytes[0].size,
                               .held_out = b->bytes[1].data,
                               .held_out_size = b->bytes[1].size};
    if (b->bytes[0].size && b->bytes[1].size) return true;
    fprintf(stderr, "mycel bench: no text: ./quickstart --build-only puts %s there\n", texts[0]);
    bench_base_close(b);
    return false;
}

void bench_base_close(struct bench_base *b)
{
    for (int i = 0; i < 2; i++) unmap(b->bytes[i]);
    model_base_close(b->base);
    for (int i = 0; i < 2; i++) free(b->tokens[i]);
    unmap(b->file);
    *b = (struct bench_base){0};
}
