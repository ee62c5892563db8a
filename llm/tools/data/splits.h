// Splits of a data set, recognised by the names of its files and folders, as in test.csv, x_train.jsonl, test/1.txt or
// validation-00000-of-00001.parquet. A model that is trained on a test split gets scores that mean nothing. Pure.
#ifndef LLM_TOOLS_DATA_SPLITS_H
#define LLM_TOOLS_DATA_SPLITS_H

enum split {
    SPLIT_NONE,
    SPLIT_TRAIN,
    SPLIT_TEST,        // a table that is called test, validation or the like, and nothing more
    SPLIT_MAYBE_TEST,  // it has such a word, as has "blood test.pdf"; it is one if the folder also has SPLIT_TRAIN
};

// `path` begins behind the folder that the user has named.
enum split split_of_path(const char *path);

#endif
