// chat: a conversation with a model, in its own chat template. Each request includes the previous messages; Ctrl-C
// stops an answer, Ctrl-D ends the chat.
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "tools/cli/client.h"
#include "llm/tools/verbs.h"
#include "llm/tools/serve/answer.h"
#include "llm/tools/serve/with_documents.h"
#include "llm/tools/wrong_work_flag.h"

struct chat_session {
    struct call *call;
    const char *model;
    json_t *messages;
    bool person;    // types at a terminal
    bool answered;  // once
};

static bool say(struct chat_session *t, const char *role, const char *text)
{
    json_t *message = json_pack("{s:s, s:s}", "role", role, "content", text);
    if (!message) return false;  // it isn't UTF-8
    check(json_array_append_new(t->messages, message) == 0);
    return true;
}

// Adds the question and the answer to the conversation, also an interrupted one.
static int ask_model(struct chat_session *t, const char *question)
{
    json_t *answer = NULL;
    if (!say(t, "user", question)) {
        output_error(&t->call->out, "MALFORMED", "the question isn't UTF-8 text");
        return t->person ? 0 : core_error_exit(CORE_ERR_MALFORMED);
    }
    json_t *fields = answer_fields(t->call, t->model);
    json_object_set(fields, "messages", t->messages);
    with_documents_choose_way(t->call, fields);
    int status = answer_print(t->call, "chat", fields, "", &answer);
    const bool stopped = status == core_error_exit(CORE_ERR_INTERRUPTED);
    if (stopped && t->person && !answer) fputc('\n', stderr);  // behind the terminal's ^C
    if (answer && (status == 0 || stopped))
        json_array_append(t->messages, answer);
    else if (status == 0 || stopped)
        say(t, "assistant", "");
    else
        json_array_remove(t->messages, json_array_size(t->messages) - 1);
    json_decref(answer);
    if (stopped && t->person) client_forget_interrupt();
    t->answered |= status == 0;
    // One question that can't be answered doesn't end a talk.
    const bool goes_on = stopped || (t->answered && status != core_error_exit(CORE_ERR_NO_DAEMON));
    return t->person && goes_on ? 0 : status;
}

// Commands of other programs' chats. True: the chat ends.
static bool ends_chat(const struct chat_session *t, const char *line)
{
    static const char *const words[] = {"/bye", "/exit", "/quit"};
    for (size_t i = 0; t->person && i < sizeof words / sizeof *words; i++)
        if (strcmp(line, words[i]) == 0) return true;
    return false;
}

static bool asks_for_help(const struct chat_session *t, const char *line)
{
    if (!t->person || (strcmp(line, "/help") != 0 && strcmp(line, "/?") != 0)) return false;
    output_note(&t->call->out, "Ctrl-C stops an answer, Ctrl-D ends the chat. 'mycel help chat' lists its flags.");
    return true;
}

// The next line that was typed, without its end; NULL at the end of the input.
static char *next_question(struct chat_session *t, char **line, size_t *capacity)
{
    for (;;) {
        if (t->person) {
            fputs(">>> ", stderr);
            fflush(stderr);
        }
        errno = 0;
        ssize_t size = getline(line, capacity, stdin);
        if (size < 0 && errno == EINTR && client_interrupted() && t->person) {
            clearerr(stdin);
            client_forget_interrupt();
            output_note(&t->call->out, "\nCtrl-D ends the chat.");
            continue;
        }
        if (size < 0) return NULL;
        while (size > 0 && strchr("\r\n", (*line)[size - 1])) (*line)[--size] = '\0';
        if (ends_chat(t, *line)) return NULL;
        if ((*line)[strspn(*line, " \t")] && !asks_for_help(t, *line)) return *line;
    }
}

// The model must be available before the user types.
static int find_model(const struct chat_session *t)
{
    json_t *fields = json_pack("{s:s, s:[], s:b}", "model", t->model, "messages", "search", false);
    json_t *answer = client_ask_once(t->call->home, "chat", wrong_work_flag_add(t->call, fields), CLIENT_PATIENCE_MS);
    const char *error = field_text(answer, "error", "");
    int status = answer ? 0 : client_no_daemon(t->call);
    if (error[0] && strcmp(error, "USAGE") != 0) {
        output_error(&t->call->out, error, "%s; %s", field_text(answer, "message", ""),
                     field_text(answer, "remedy", ""));
        status = (int)field_number(answer, "exit", 1);
    }
    with_documents_tell_readers(t->call, json_object_get(answer, "readers"));
    json_decref(answer);
    return status;
}

int command_chat(struct call *call)
{
    const struct args *args = &call->args;
    struct chat_session t = {.call = call, .messages = json_array(), .person = isatty(STDIN_FILENO) && !call->out.json};
    const char *prompt = NULL, *system = args_text(args, "system", NULL);
    char *line = NULL;
    size_t capacity = 0;
    int status = 0;
    client_catch_interrupts();
    if (args_has(args, "prompt") && !(prompt = answer_prompt(call, ""))) {
        status = core_error_exit(CORE_ERR_USAGE);
    } else if (!args->word_count && !args_has(args, "model")) {
        output_error(&call->out, "USAGE",
                     "'chat' needs a model or a run: mycel chat MODEL; 'mycel model ls' lists models");
        status = core_error_exit(CORE_ERR_USAGE);
    } else if (system && !say(&t, "system", system)) {
        output_error(&call->out, "MALFORMED", "the text of --system isn't UTF-8");
        status = core_error_exit(CORE_ERR_MALFORMED);
    } else if ((status = answer_model(call, &t.model)) || (status = with_documents_open(call))) {
        // told already
    } else if (prompt) {
        t.person = false;
        status = ask_model(&t, prompt);
    } else if (!t.person || (!(status = find_model(&t)) && !(status = with_documents_prepare(call, t.model)))) {
        if (t.person) output_note(&call->out, "Ctrl-D ends the chat.");
        for (char *question; status == 0 && (question = next_question(&t, &line, &capacity));)
            status = ask_model(&t, question);
        if (t.person) fputc('\n', stderr);
    }
    free(line);
    json_decref(t.messages);
    return status;
}
