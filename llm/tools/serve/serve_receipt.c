// serve receipt, serve verify: show an answer's receipt, and verify that the answer can be reproduced.
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/client.h"
#include "llm/tools/verbs.h"

int command_serve_receipt(struct call *call)
{
    json_t *answer;
    const int status = client_ask_verbatim(call, "serve_receipt", json_pack("{s:s}", "id", call->args.words[0]),
                                           CLIENT_PATIENCE_MS, &answer);
    if (answer) output_json(answer);  // always: it is for a file
    return status;
}

// NULL with the reason printed.
static json_t *read_receipt(struct call *call, const char *name)
{
    json_error_t why;
    json_t *file = json_load_file(name, 0, &why), *receipt = json_object_get(file, "receipt");
    if (json_is_object(receipt)) {
        json_incref(receipt);
    } else {
        output_error(&call->out, "USAGE", "%s: %s", name, file ? "there is no receipt in it" : why.text);
        receipt = NULL;
    }
    json_decref(file);
    return receipt;
}

static void print_same(const struct output *out, const json_t *answer)
{
    const json_t *texts = json_object_get(answer, "texts"), *text;
    size_t i;
    json_array_foreach(texts, i, text) printf("%s%s\n", i ? "\n" : "", json_string_value(text));
    const double tokens = field_number(answer, "tokens", 0);
    const char *signer = field_text(answer, "signed_by", "?");
    if (tokens > 0)
        output_note(out, "\nThe same %.0f tokens that %.8s signed.", tokens, signer);
    else
        output_note(out, "\nThe same answer that %.8s signed. It stands in its documents, and no model wrote it.",
                    signer);
}

int command_serve_verify(struct call *call)
{
    const char *name = args_text(&call->args, "request", NULL);
    struct client c;
    if (!name) {
        output_error(&call->out, "USAGE", "--request FILE is missing: the request, as JSON");
        return core_error_exit(CORE_ERR_USAGE);
    }
    const int file = open(name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file < 0) output_error(&call->out, "IO", "%s: %s", name, strerror(errno));
    json_t *receipt = file < 0 ? NULL : read_receipt(call, call->args.words[0]);
    int status = receipt ? client_open(&c, call) : core_error_exit(CORE_ERR_USAGE), final = 0;
    if (!status) {
        json_t *answer = NULL;
        bool last;
        status = client_send_file(&c, "serve_verify", json_pack("{s:O}", "receipt", receipt), file);
        if (!status) status = client_next(&c, -1, &answer, &last, &final);
        if (answer && call->out.json)
            output_json(json_incref(answer));
        else if (answer && !final) {
            client_make_safe(answer);
            print_same(&call->out, answer);
        }
        json_decref(answer);
        client_close(&c);
    }
    if (file >= 0) close(file);
    json_decref(receipt);
    return status ? status : final;
}
