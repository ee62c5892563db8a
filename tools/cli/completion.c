#include "tools/cli/completion.h"

#include <string.h>

#include "tools/cli/commands.h"
#include "tools/cli/completions.h"
#include "tools/cli/verbs.h"

static const char *key_of(const struct command *c, char *out, size_t size)
{
    snprintf(out, size, "%s%s%s", c->verb, c->sub ? " " : "", c->sub ? c->sub : "");
    return out;
}

// The last word of its key where it lies directly under `key` ("" for the verbs); NULL otherwise.
static const char *word_under(const struct command *c, const char *key)
{
    char own[96];
    key_of(c, own, sizeof own);
    const size_t n = strlen(key);
    if (n && (strncmp(own, key, n) != 0 || own[n] != ' ')) return NULL;
    const char *rest = own + (n ? n + 1 : 0);
    if (!*rest || strchr(rest, ' ') || c->more == args_internal) return NULL;
    return c->sub ? (strrchr(c->sub, ' ') ? strrchr(c->sub, ' ') + 1 : c->sub) : c->verb;
}

// Single quotes for any of the three shells.
static void quoted(FILE *file, const char *text)
{
    fputc('\'', file);
    for (; *text; text++) {
        if (*text == '\'')
            fputs("'\\''", file);
        else
            fputc(*text, file);
    }
    fputc('\'', file);
}

static void choices(FILE *file, const struct flag *flag)
{
    for (const char *p = flag->value; *p; p++) fputc(*p == '|' ? ' ' : *p, file);
}

// ---- bash and zsh: one function, since zsh runs bash's ----

static void case_of(FILE *file, const struct command_table *t, const char *key, const struct command *c)
{
    char offers[COMPLETIONS_SIZE] = "";
    if (c) completions_of(c, NULL, offers);
    fprintf(file, "    \"%s\") words=\"", key);
    for (size_t i = 0; i < t->count; i++) {
        const char *word = word_under(&t->commands[i], strcmp(key, "help") == 0 ? "" : key);
        if (word) fprintf(file, "%s ", word);
    }
    if (c && strcmp(c->verb, "completion") == 0) fputs("bash zsh fish", file);
    fputs("\" flags=\"", file);
    for (size_t i = 0; c && i < c->flag_count; i++) fprintf(file, "--%s ", c->flags[i].name);
    for (size_t i = 0; i < t->common_count; i++) fprintf(file, "--%s ", t->common[i].name);
    fprintf(file, "\" offer=\"%s\" files=%d ;;\n", offers, c && completions_files(c, NULL));
}

static void value_case(FILE *file, const char *key, const struct command *c, const struct flag *flag)
{
    char offers[COMPLETIONS_SIZE];
    if (flag->kind == FLAG_SWITCH || flag->kind == FLAG_YES_NO) return;
    completions_of(c, flag, offers);
    fprintf(file, "    \"%s --%s\") value=1 words=\"", key, flag->name);
    if (flag->kind == FLAG_CHOICE) choices(file, flag);
    fprintf(file, "\" offer=\"%s\" files=%d ;;\n", offers, completions_files(c, flag));
}

// Names that others gave come by `completion --offer` and are compared as text: `compgen -W` would expand them.
static const char bash_end[] = "  esac\n"
                               "  if [[ -z $value && $cur == -* ]]; then words=$flags offer='' files=0; fi\n"
                               "  COMPREPLY=($(compgen -W \"$words\" -- \"$cur\"))\n"
                               "  local IFS=$'\\n'\n"
                               "  if [[ -n $offer ]]; then\n"
                               "    local ask=(\"${1:-mycel}\" \"${home[@]}\" completion --offer \"$offer\")\n"
                               "    if [[ -n $cur ]]; then ask+=(\"--begins=$cur\"); fi\n"
                               "    for word in $(\"${ask[@]}\" 2>/dev/null); do\n"
                               "      [[ $word == \"$cur\"* ]] && COMPREPLY+=(\"$word\")\n"
                               "    done\n"
                               "  fi\n"
                               "  if ((files)); then\n"
                               "    compopt -o filenames 2>/dev/null\n"
                               "    COMPREPLY+=($(compgen -f -- \"$cur\"))\n"
                               "  fi\n"
                               "}\n";

static void bash(FILE *file, const struct command_table *t)
{
    fputs("# bash completion for mycel, from `mycel completion bash`\n"
          "_mycel() {\n"
          "  local cur=${COMP_WORDS[COMP_CWORD]} prev=${COMP_WORDS[COMP_CWORD-1]} key='' words='' flags='' offer='' "
          "value='' files=0 i word home=()\n"
          "  for ((i = 1; i < COMP_CWORD; i++)); do\n"
          "    [[ ${COMP_WORDS[i]} == --home ]] && home=(--home \"${COMP_WORDS[i+1]/#\\~/$HOME}\")\n"
          "    case \"${key:+$key }${COMP_WORDS[i]}\" in\n      ",
          file);
    for (size_t i = 0; i < t->count; i++) {
        char key[96];
        fprintf(file, "%s\"%s\"", i ? "|" : "", key_of(&t->commands[i], key, sizeof key));
    }
    fputs(") key=\"${key:+$key }${COMP_WORDS[i]}\" ;;\n    esac\n  done\n  case \"$key\" in\n", file);
    case_of(file, t, "", NULL);
    for (size_t i = 0; i < t->count; i++) {
        char key[96];
        case_of(file, t, key_of(&t->commands[i], key, sizeof key), &t->commands[i]);
    }
    fputs("  esac\n  case \"$key $prev\" in\n", file);
    for (size_t i = 0; i < t->count; i++) {
        const struct command *c = &t->commands[i];
        char key[96];
        key_of(c, key, sizeof key);
        for (size_t k = 0; k < c->flag_count; k++) value_case(file, key, c, &c->flags[k]);
    }
    fputs(bash_end, file);
}

// ---- fish ----

static void fish_condition(FILE *file, const char *key)
{
    fputs("__mycel_at ", file);
    quoted(file, key);
}

// ` -a '(__mycel_offer KINDS)'`, where there are any.
static void fish_offers(FILE *file, const struct command *c, const struct flag *flag)
{
    char offers[COMPLETIONS_SIZE] = "";
    if (c) completions_of(c, flag, offers);
    if (offers[0]) fprintf(file, " -a '(__mycel_offer %s)'", offers);
}

static void fish_flag(FILE *file, const struct command *c, const struct flag *flag)
{
    fprintf(file, " -l %s", flag->name);
    if (flag->letter) fprintf(file, " -s %c", flag->letter);
    if (flag->kind == FLAG_CHOICE) {
        fputs(" -xa '", file);
        choices(file, flag);
        fputc('\'', file);
    } else if (flag->kind != FLAG_SWITCH && flag->kind != FLAG_YES_NO) {
        fputs(completions_files(c, flag) ? " -rF" : " -x", file);
        fish_offers(file, c, flag);
    }
    fputs(" -d ", file);
    quoted(file, flag->about);
    fputc('\n', file);
}

static void fish(FILE *file, const struct command_table *t)
{
    fputs("# fish completion for mycel, from `mycel completion fish`\n"
          "function __mycel_key\n"
          "  set -l key\n"
          "  for word in (commandline -opc)[2..]\n"
          "    switch (string join -- ' ' $key $word)\n      case",
          file);
    for (size_t i = 0; i < t->count; i++) {
        char key[96];
        fprintf(file, " '%s'", key_of(&t->commands[i], key, sizeof key));
    }
    fputs("\n        set -a key $word\n    end\n  end\n  string join -- ' ' $key\nend\n"
          "function __mycel_at\n  test (__mycel_key | string collect -a) = \"$argv\"\nend\n"
          "function __mycel_offer\n"
          "  set -l words (commandline -opc)\n"
          "  set -l home\n"
          "  if set -l at (contains -i -- --home $words)\n"
          "    set home --home $words[(math $at + 1)]\n"
          "  end\n"
          "  $words[1] $home completion --offer $argv[1] 2>/dev/null\n"
          "end\n"
          "complete -c mycel -f\n",
          file);
    for (size_t i = 0; i < t->common_count; i++) {
        fputs("complete -c mycel", file);
        fish_flag(file, NULL, &t->common[i]);
    }
    for (size_t i = 0; i < t->count; i++) {
        const struct command *c = &t->commands[i];
        if (c->more == args_internal) continue;
        char own[96], above[96];
        snprintf(above, sizeof above, "%s", key_of(c, own, sizeof own));
        char *gap = strrchr(above, ' ');
        *(gap ? gap : above) = 0;
        fputs("complete -c mycel -n \"", file);
        fish_condition(file, above);
        fprintf(file, "\" -a %s -d ", gap ? own + (gap - above) + 1 : own);
        quoted(file, c->about);
        fputc('\n', file);
        char offers[COMPLETIONS_SIZE];
        completions_of(c, NULL, offers);
        if (offers[0] || completions_files(c, NULL)) {
            fputs("complete -c mycel -n \"", file);
            fish_condition(file, own);
            fputs(completions_files(c, NULL) ? "\" -F" : "\"", file);
            fish_offers(file, c, NULL);
            fputc('\n', file);
        }
        for (size_t k = 0; k < c->flag_count; k++) {
            fputs("complete -c mycel -n \"", file);
            fish_condition(file, own);
            fputc('"', file);
            fish_flag(file, c, &c->flags[k]);
        }
    }
}

bool completion_write(FILE *file, const struct command_table *table, const char *shell)
{
    if (strcmp(shell, "bash") == 0) {
        bash(file, table);
        fputs("complete -F _mycel mycel\n", file);
        return true;
    }
    if (strcmp(shell, "zsh") == 0) {
        fputs("#compdef mycel\nautoload -U +X bashcompinit && bashcompinit\n", file);
        bash(file, table);
        fputs("complete -F _mycel mycel\n", file);
        return true;
    }
    if (strcmp(shell, "fish") != 0) return false;
    fish(file, table);
    return true;
}

int command_completion(struct call *call)
{
    const char *offer = args_text(&call->args, "offer", NULL), *shell = call->args.words[0];
    if (offer) {
        if (completions_write(stdout, call->home, offer, args_text(&call->args, "begins", ""))) return 0;
        output_error(&call->out, "USAGE",
                     "--offer takes runs, peers, models, presets, objects and invitations, with commas between");
    } else if (!shell) {
        output_error(&call->out, "USAGE", "'completion' needs a shell: bash, zsh or fish");
    } else {
        if (completion_write(stdout, &command_table, shell)) return 0;
        output_error(&call->out, "USAGE", "no completion for '%s'; there is bash, zsh and fish", shell);
    }
    return 2;
}
