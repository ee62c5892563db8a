// The model that a member sends with an evaluation, valid or spoiled. One that is accepted has all its parameters.
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/node/evaluate/model_sent.h"

enum { LIMIT = 1 << 20, HEAD = 256 };

static char path[] = "/tmp/mycel-fuzz-model-XXXXXX";  // the reader follows no link, so it can't be a memfd

static void remove_file(void)
{
    unlink(path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char text[] = "layers = 1\nwidth = 16\nheads = 1\ninner = 16\ncontext = 16\nbatch = 2\ntied = yes\n";
    static int fd = -1;
    if (fd < 0) check((fd = mkstemp(path)) >= 0 && atexit(remove_file) == 0);
    struct reader in = reader_over(data, size);
    struct model_config config;
    char why[CONFIG_WHY_SIZE];
    uint8_t head[HEAD];
    check(config_parse(text, sizeof text - 1, &config, (char[CONFIG_LINE_SIZE]){0}, why) == CORE_ERR_OK);
    check(ftruncate(fd, 0) == 0 && lseek(fd, 0, SEEK_SET) == 0);
    check(model_sent_write(fd, &config, &(struct core_hash){{1}}, &(struct core_hash){0}, NULL) == CORE_ERR_OK);
    check(pread(fd, head, HEAD, 0) == HEAD);
    (void)input_spoil(&in, head, HEAD, HEAD);
    check(pwrite(fd, head, HEAD, 0) == HEAD);
    const uint64_t length = input_number(&in, (uint64_t)lseek(fd, 0, SEEK_END)) % (2 * LIMIT);
    check(ftruncate(fd, (off_t)length) == 0);

    struct model_sent *m;
    const enum core_err err = model_sent_read(path, LIMIT, &m);
    check(size > 0 || !err);
    if (err) return 0;
    const uint64_t bytes = tensors_elements(spec_model(&m->spec)) * sizeof(float);
    check(config_check(spec_model(&m->spec), why) == CORE_ERR_OK && bytes <= LIMIT && bytes < length);
    (void)hash_bytes(m->params, bytes);
    model_sent_free(m);
    return 0;
}
