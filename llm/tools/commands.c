// Rows of the command table (tools/cli/commands.h) for training, serving and records.
#include "llm/tools/commands_serve.h"
#include "llm/tools/commands_train.h"
#include "llm/tools/llm.h"
#include "llm/tools/verbs.h"

static const struct flag export_flags[] = {
    {"as", 0, FLAG_CHOICE, "gguf|safetensors|peft", "output format; all but gguf are folders (gguf)", false},
    {"weights", 0, FLAG_CHOICE, "f16|bf16|f32|q8_0", "number format of the weights (f16 where trained)", false},
    {"output", 'o', FLAG_FILE, "PATH", "output path", false},
    REPLACE_FLAG,
    WRONG_WORK_FLAG,
};

static const struct flag watch_flags[] = {WRONG_WORK_FLAG};

static const struct flag model_flags[] = {
    {"name", 0, FLAG_TEXT, "NAME", "name for the model on this peer (its own for hf:)", false},
    {"weights", 0, FLAG_CHOICE, "f16|bf16|f32|q8_0", "convert the weights to this format (unchanged)", false},
    {"template", 0, FLAG_TEXT, "NAME", "chat format: chatml, llama3, qwen3, mistral (own)", false},
    {"base", 0, FLAG_FILE, "MODEL", "model that an adapter's folder is for (its own)", false},
};

static const struct flag data_flags[] = {
    {"name", 0, FLAG_TEXT, "NAME", "name for the text on this machine", false},
    {"private", 0, FLAG_SWITCH, NULL, "never send it to other machines", false},
    {"quoted", 0, FLAG_SWITCH, NULL, "keep exported chats as texts, to answer from", false},
    {"raw", 0, FLAG_SWITCH, NULL, "use the files' bytes unchanged", false},
    {"no-labels", 0, FLAG_SWITCH, NULL, "read labelled tables as texts, as mycel 1.1 did", false},
    {"speaker", 0, FLAG_TEXT, "NAME", "speaker to learn in conversations (the assistant)", false},
    {"question", 0, FLAG_TEXT, "COLUMN", "column or field of the questions; repeatable", true},
    {"answer", 0, FLAG_TEXT, "COLUMN", "column or field of the answers: name or letter", false},
};

static const struct flag show_flags[] = {
    {"raw", 0, FLAG_SWITCH, NULL, "use the files' bytes unchanged", false},
    {"no-labels", 0, FLAG_SWITCH, NULL, "read labelled tables as texts, as mycel 1.1 did", false},
    {"speaker", 0, FLAG_TEXT, "NAME", "speaker to learn in conversations (the assistant)", false},
    {"question", 0, FLAG_TEXT, "COLUMN", "column or field of the questions; repeatable", true},
    {"answer", 0, FLAG_TEXT, "COLUMN", "column or field of the answers: name or letter", false},
    {"output", 'o', FLAG_FILE, "FILE", "write all that was read to this .jsonl file", false},
    REPLACE_FLAG,
};

static const struct flag round_flags[] = {
    {"round", 0, FLAG_NUMBER, "R", "the round (the last one)", false},
};

static const struct flag verify_flags[] = {
    {"round", 0, FLAG_NUMBER, "R", "the round (the first with wrong work, or the last)", false},
    {"slot", 0, FLAG_NUMBER, "S", "the trainer to check, by slot (one of the others)", false},
    {"unit", 0, FLAG_NUMBER, "U", "in a public run, the unit to check (the last one)", false},
};

// How a language model answers.
#define ANSWER_FLAGS                                                                                               \
    {"top-p", 0, FLAG_REAL, "P", "nucleus sampling: probability (model's, else " DEFAULT_OF(TOP_P) ")", false},    \
        {"min-p", 0, FLAG_REAL, "P", "cutoff, relative to the best (model's, else " DEFAULT_OF(MIN_P) ")", false}, \
    {                                                                                                              \
        "stop", 0, FLAG_TEXT, "TEXT", "stop before this text; repeatable", true                                    \
    }

static const struct flag chat_flags[] = {
    {"model", 0, FLAG_TEXT, "NAME|RUN", "same as MODEL; for a run, its best round", false},
    {"prompt", 0, FLAG_TEXT, "TEXT", "ask this one question and exit; - is stdin", false},
    {"system", 0, FLAG_TEXT, "TEXT", "system prompt", false},
    {"with", 0, FLAG_FILE, "FILE|TEXT", "answer from a file, folder or text; repeatable", true},
    {"answer-by", 0, FLAG_CHOICE, "passages|model", "the model may write from them (passages)", false},
    {"no-search", 0, FLAG_SWITCH, NULL, "don't answer from the model's documents", false},
    {"max-tokens", 0, FLAG_COUNT, "N", "maximum length of an answer " USUAL(CHAT_TOKENS), false},
    {"seed", 0, FLAG_NUMBER, "N", "the same seed gives the same answers " USUAL(SEED), false},
    {"temperature", 0, FLAG_REAL, "T", "0: always the most likely token (model's, else " DEFAULT_OF(TEMPERATURE) ")",
     false},
    ANSWER_FLAGS,
    WRONG_WORK_FLAG,
};

static const struct flag record_export_flags[] = {
    {"output", 'o', FLAG_FILE, "DIR", "output path", false},
    REPLACE_FLAG,
    {"no-objects", 0, FLAG_SWITCH, NULL, "omit text, parameters and updates: no replay", false},
    {"follow", 0, FLAG_SWITCH, NULL, "go on until the run ends, and keep every round", false},
    WITNESS_FLAG,
};

static const struct flag generate_flags[] = {
    {"run", 0, FLAG_TEXT, "ID", "the run (the newest with a finished round)", false},
    {"model", 0, FLAG_TEXT, "NAME|RUN", "the model, or a run for its best round", false},
    {"prompt", 0, FLAG_TEXT, "TEXT", "text to continue; - is stdin", false},
    {"with", 0, FLAG_FILE, "FILE|TEXT", "answer from a file, folder or text; repeatable", true},
    {"no-search", 0, FLAG_SWITCH, NULL, "don't answer from the model's documents", false},
    {"max-tokens", 0, FLAG_COUNT, "N", "maximum length in tokens; byte model: bytes " USUAL(GENERATE_TOKENS), false},
    {"seed", 0, FLAG_NUMBER, "N", "the same seed gives the same text " USUAL(SEED), false},
    {"temperature", 0, FLAG_REAL, "T", "0: always the most likely token (model's, else " DEFAULT_OF(TEMPERATURE) ")",
     false},
    ANSWER_FLAGS,
    WRONG_WORK_FLAG,
};

static const struct command training[] = {
    {"train", NULL, "", 0, 0, false, FLAGS(train_flags), "train a language model with the whole mesh", train_help,
     command_train},
    {"runs", NULL, "", 0, 0, false, NULL, 0, "list this mesh's runs, the newest last",
     "Of a finished run, the disk keeps its decisions, its last parameters and the data for replaying its last "
     "two rounds, until 'mycel runs rm ID'.",
     command_runs},
    {"runs", "list", "", 0, 0, false, NULL, 0, "same as 'mycel runs'", NULL, command_runs},
    {"runs", "ls", "", 0, 0, false, NULL, 0, "same as 'mycel runs'", NULL, command_runs},
    {"runs", "show", "ID", 1, 1, false, FLAGS(round_flags), "show a run, or one of its rounds", NULL,
     command_runs_show},
    {"runs", "watch", "ID", 1, 1, false, FLAGS(watch_flags), "follow a run, with a line per round", NULL,
     command_runs_watch},
    {"runs", "verify", "ID", 1, 1, false, FLAGS(verify_flags), "check a trainer's work by recomputing it here",
     "Repeats the trainer's steps with the same parameters and data, and compares the bits. If they differ, it "
     "names the first wrong tensor (exit status 6).",
     command_runs_verify},
    {"runs", "pause", "ID", 1, 1, false, NULL, 0, "pause a run after the current round", NULL, command_runs_pause},
    {"runs", "resume", "ID", 1, 1, false, NULL, 0, "continue", NULL, command_runs_resume},
    {"runs", "cancel", "ID", 1, 1, false, NULL, 0, "end a run permanently; its results stay",
     "The run's members decide that. If too many of them are away, this peer stops working on the run at once, "
     "and the decision follows when enough members are back.",
     command_runs_cancel},
    {"runs", "rm", "ID", 1, 1, false, NULL, 0, "delete a finished run from this peer",
     "Other peers keep the run. Its training text is deleted, too, unless another run on this peer used it.",
     command_runs_remove},
};

static const struct command records[] = {
    {"record", "export", "RUN", 1, 1, false, FLAGS(record_export_flags), "write a run's record to a folder",
     "First lists the information about members that becomes public. With --follow it first says how much disk all "
     "rounds take, and the same command resumes in the same folder. Exit status 7: it has missed some rounds.",
     command_record_export},
};

static const struct command models[] = {
    {"generate", NULL, "", 0, 0, false, FLAGS(generate_flags), "continue a text with a trained model", NULL,
     command_generate},
    {"chat", NULL, "[MODEL|RUN]", 0, 1, false, FLAGS(chat_flags), "chat with a language model",
     "Ctrl-C stops an answer, Ctrl-D ends the chat. The conversation stays on this machine and isn't logged. Here "
     "and in all commands, a model can be one from Hugging Face: hf:OWNER/NAME, or hf:OWNER/NAME:Q8_0 for a "
     "quantisation. It is downloaded once.",
     command_chat},
    {"model", NULL, "", 0, 0, false, NULL, 0, "add, list and export language models", NULL, command_model_ls},
    {"model", "add", "FILE|FOLDER|hf:OWNER/NAME", 1, 1, false, FLAGS(model_flags),
     "add a model; also a member's: MEMBER/NAME",
     "This peer stores the model, and soon another one does, too. Members that train it download it from each "
     "other.",
     command_model_add},
    {"model", "ls", "", 0, 0, false, NULL, 0, "list the models with a name on this peer", NULL, command_model_ls},
    {"model", "show", "NAME", 1, 1, false, NULL, 0, "show a model's properties and licence", NULL, command_model_show},
    {"model", "export", "NAME|RUN|DIR", 1, 1, false, FLAGS(export_flags),
     "write a model, or a run's best round, to a file",
     "gguf and safetensors contain the whole model, with trained weights in F16; peft contains only the adapter. A "
     "public run or a record's folder gives its latest round, and a folder needs no peer.",
     command_model_export},
    {"model", "rm", "NAME", 1, 1, false, NULL, 0, "remove a model's name, and its file if it is unused", NULL,
     command_model_remove},
    {"serve", NULL, "MODEL", 0, 8, false, FLAGS(serve_flags), "serve a model by OpenAI's, Anthropic's and Ollama's API",
     "Shows which peers hold the model, waits until it is ready, and prints an example request. The peer serves "
     "the model until 'mycel serve stop', also after a restart; Ctrl-C only ends the waiting. Addresses that "
     "other machines can reach need --api-key-file. Instead of a MODEL, --from URL lends the models of another "
     "program's server on this machine or in its private network. --lend-to lends this machine's answers: the "
     "model's file is shared in the mesh, so that any member can copy it and ask it at home. --key-for PERSON makes an "
     "API key for another "
     "person instead, for the MODELs that you name, or all.",
     command_serve},
    {"serve", "ls", "", 0, 0, false, NULL, 0, "list served models and their addresses", NULL, command_serve_ls},
    {"serve", "show", "MODEL", 1, 1, false, NULL, 0, "show a served model, its layers and its requests", NULL,
     command_serve_show},
    {"serve", "stop", "MODEL|URL", 1, 1, false, NULL, 0, "stop serving a model, or lending a server's", NULL,
     command_serve_stop},
    {"serve", "keys", "", 0, 0, false, NULL, 0, "list persons' API keys, and how much each has asked",
     "Guests' questions count, never their texts. A day begins at midnight in this machine's time zone.",
     command_serve_keys},
    {"serve", "revoke", "PERSON", 1, 1, false, NULL, 0, "revoke a person's API key", NULL, command_serve_revoke},
    {"serve", "receipt", "ID", 1, 1, false, NULL, 0, "print an answer's signed receipt, as JSON",
     "ID is the answer's id. A receipt says which peers computed the answer with which model; it contains hashes, "
     "no texts. The peer keeps the last 1024 until it restarts.",
     command_serve_receipt},
    {"serve", "verify", "RECEIPT", 1, 1, false, FLAGS(serve_verify_flags),
     "verify a receipt by computing the answer again",
     "RECEIPT is a file with the output of 'serve receipt' on any peer. This peer must serve the same model.",
     command_serve_verify},
};

static const struct command texts[] = {
    {"data", "add", "FILE|FOLDER", 1, 8, false, FLAGS(data_flags), "name a text, for 'train --data NAME'",
     "A private text stays on this machine. Each member with a private text of this name trains on its own, and "
     "they share only what the model learned (docs/data.md).",
     command_data_add},
    {"data", "show", "FILE|FOLDER", 1, 8, false, FLAGS(show_flags),
     "show how training reads a text, with three examples",
     "Reads the files as 'train --data' does. Nothing is sent. With -o it writes a text or a conversation per line, "
     "which 'train --data' reads in the same way.",
     command_data_show},
};

const struct command_rows llm_commands[LLM_COMMAND_LISTS] = {
    {"record", NULL, training, sizeof training / sizeof *training},
    {"record", "show", records, sizeof records / sizeof *records},
    {"data", NULL, models, sizeof models / sizeof *models},
    {"data", "offer", texts, sizeof texts / sizeof *texts},
};
