// Any words against warm_reach_read, alone and behind the first word of a reach: a program that is read lies in the
// words and has one itself, and the variables have their values.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/task/workers/warm_reach.h"

static void try_words(struct slice words)
{
    static struct warm_reach read;
    static const struct core_key key;
    if (warm_reach_read(&read, words, &key)) return;
    const struct task_reach *reach = &read.order.owned.reach;
    check(read.program.size && read.program.data[0]);
    check(read.program.data + read.program.size == words.data + words.size);
    check(!reach->variables.size || variables_match((struct slice){read.order.values, read.order.values_size}, reach));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *words = malloc(sizeof WARM_REACH_WORD + size);
    check(words);
    memcpy(words, WARM_REACH_WORD, sizeof WARM_REACH_WORD);
    if (size) memcpy(words + sizeof WARM_REACH_WORD, data, size);
    try_words((struct slice){data, size});
    try_words((struct slice){words, sizeof WARM_REACH_WORD + size});
    free(words);
    return 0;
}
