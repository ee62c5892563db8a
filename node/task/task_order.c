#include "node/task/task_order.h"

#include <string.h>

#include "node/control/control_server.h"
#include "node/task/task_draft.h"
#include "node/task/tasks.h"

static const char *const forms[TASK_BUILTINS] = {[TASK_BUILTIN_HASH] = "mycel hash {}",
                                                 [TASK_BUILTIN_EVALUATE] = "mycel evaluate MODEL {}",
                                                 [TASK_BUILTIN_EMBED] = "mycel embed MODEL {}",
                                                 [TASK_BUILTIN_NOTHING] = "mycel nothing {}",
                                                 [TASK_BUILTIN_SCORE] = "mycel score MODEL {}"};

static const char *word_at(const json_t *words, size_t index)
{
    const char *word = json_string_value(json_array_get(words, index));
    return word ? word : "";
}

static bool take_words(const json_t *words, struct task_order *o)
{
    size_t i;
    json_t *word;
    json_array_foreach(words, i, word)
    {
        if (o->builtin && i == 0) continue;
        const char *text = o->builtin && i == 1 ? task_builtin_word(o->builtin) : json_string_value(word);
        const size_t size = text ? strlen(text) + 1 : SIZE_MAX;
        if (size > sizeof o->program - o->program_size) return false;
        memcpy(o->program + o->program_size, text, size);
        o->program_size += size;
    }
    return o->program_size > 1 && o->program[0];
}

bool task_order_read(struct tasks *all, struct session *s, struct task_order *o)
{
    const json_t *words = json_object_get(s->request, "program");
    const size_t count = json_array_size(words);
    if (strcmp(word_at(words, 0), "mycel") == 0) o->builtin = task_builtin_named(word_at(words, 1));
    if (!take_words(words, o)) {
        session_fail(s, CORE_ERR_USAGE, "see 'mycel help task run'", "the program has too many arguments");
        return false;
    }
    if (!o->builtin) return true;
    const bool asks = task_builtin_has_model(o->builtin);
    if (count != (asks ? 4 : 3) || strcmp(word_at(words, count - 1), "{}") != 0) {
        session_fail(s, CORE_ERR_USAGE, forms[o->builtin], "invalid arguments for a built-in program");
        return false;
    }
    if (asks && !all->model_parts) {
        session_fail(s, CORE_ERR_UNSUPPORTED, "build mycel without -Dllm=false", "this program has no language models");
        return false;
    }
    return !asks || all->model_parts->choose(all, s, word_at(words, 2), o);
}

enum core_err task_order_finish(struct tasks *all, struct task_draft *d)
{
    const enum task_builtin builtin = d->order.builtin;
    const bool numbered = !d->inputs.part_count && builtin != TASK_BUILTIN_NOTHING;
    if (builtin && (numbered || d->inputs.sent_count)) return CORE_ERR_USAGE;
    return task_builtin_has_model(builtin) ? all->model_parts->send(all, d) : CORE_ERR_OK;
}
