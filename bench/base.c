#include "bench/base.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "llm/model/files/base.h"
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

static enum core_err read_texts(struct bench_base *b, char *why)
{
    struct tokenizer *tokenizer = NULL;
    size_t counts[2] = {0};
    enum core_err err = tokenizer_open(&tokenizer, model_base_file(b->base), why);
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
    b->data = (struct dataset){.train = (const uint8_t *)b->tokens[0],
                               .train_size = counts[0] * sizeof(uint32_t),
                               .held_out = (const uint8_t *)b->tokens[1],
                               .held_out_size = counts[1] * sizeof(uint32_t)};
    return err;
}

bool bench_base_open(struct bench_base *b, const char *path, uint32_t context, uint32_t batch)
{
    char why[CONFIG_WHY_SIZE] = "";
    *b = (struct bench_base){.file = map_file(path)};
    enum core_err err = b->file.size ? model_base_open(&b->base, b->file, why) : CORE_ERR_NOT_FOUND;
    if (!err) err = read_texts(b, why);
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

void bench_base_close(struct bench_base *b)
{
    model_base_close(b->base);
    for (int i = 0; i < 2; i++) free(b->tokens[i]);
    unmap(b->file);
    *b = (struct bench_base){0};
}
