// Built-in chat templates for files without one. They add no text of their own.
#include <string.h>

#include "llm/model/text/chat.h"

static const struct {
    const char *name, *program;
} known[] = {
    {"chatml",
     "{% for message in messages %}{{ '<|im_start|>' + message['role'] + '\\n' + message['content'] + "
     "'<|im_end|>\\n' }}{% endfor %}{% if add_generation_prompt %}{{ '<|im_start|>assistant\\n' }}{% endif %}"},
    {"llama3", "{{ '<|begin_of_text|>' }}{% for message in messages %}{{ '<|start_header_id|>' + message['role'] + "
               "'<|end_header_id|>\\n\\n' + message['content'] | trim + '<|eot_id|>' }}{% endfor %}"
               "{% if add_generation_prompt %}{{ '<|start_header_id|>assistant<|end_header_id|>\\n\\n' }}{% endif %}"},
    {"qwen3", "{%- set ns = namespace(last_query_index=messages|length - 1, found=false) %}"
              "{%- for message in messages[::-1] %}"
              "{%- if not ns.found and message.role == 'user' and not (message.content.startswith('<tool_response>') "
              "and message.content.endswith('</tool_response>')) %}{%- set ns.found = true %}"
              "{%- set ns.last_query_index = messages|length - 1 - loop.index0 %}{%- endif %}{%- endfor %}"
              "{%- for message in messages %}{%- set content = message.content %}{%- set thought = '' %}"
              "{%- if message.role == 'assistant' %}{%- if '</think>' in content %}"
              "{%- set thought = content.split('</think>')[0].split('<think>')[-1].strip('\\n') %}"
              "{%- set content = content.split('</think>')[-1].lstrip('\\n') %}{%- endif %}"
              "{%- if loop.index0 > ns.last_query_index and (loop.last or thought) %}"
              "{%- set content = '<think>\\n' + thought + '\\n</think>\\n\\n' + content.lstrip('\\n') %}"
              "{%- endif %}{%- endif %}"
              "{{- '<|im_start|>' + message.role + '\\n' + content + '<|im_end|>\\n' }}{%- endfor %}"
              "{%- if add_generation_prompt %}{{- '<|im_start|>assistant\\n' }}{%- endif %}"},
    {"mistral", "{%- set ns = namespace(question=0) %}{%- for message in messages %}{%- if message.role == 'user' %}"
                "{%- set ns.question = loop.index0 %}{%- endif %}{%- endfor %}{{- '<s>' }}"
                "{%- for message in messages %}{%- if message.role == 'user' %}{{- '[INST]' }}"
                "{%- if loop.index0 == ns.question and messages[0].role == 'system' %}"
                "{{- messages[0].content + '\\n\\n' }}{%- endif %}{{- message.content + '[/INST]' }}"
                "{%- elif message.role == 'assistant' %}{{- message.content + '</s>' }}"
                "{%- elif not loop.first or message.role != 'system' %}"
                "{{- raise_exception('it has no place for the role ' + message.role) }}{%- endif %}{%- endfor %}"},
};

const char *chat_names(void)
{
    return "chatml, llama3, qwen3, mistral";
}

const char *chat_template(const char *name)
{
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcmp(known[i].name, name) == 0) return known[i].program;
    return NULL;
}
