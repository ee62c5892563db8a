"""Writes the Parquet file on standard input as JSON lines, with Hugging Face's names for labels. programs.c runs it."""
import sys

sys.path[:] = [folder for folder in sys.path if folder]  # a downloaded data set's folder may hold any "json.py"
try:
    import json

    import pyarrow.parquet  # type: ignore[import-not-found, import-untyped, unused-ignore]
except ImportError:
    sys.exit(127)  # as for a missing program


def named(value: object, feature: object) -> object:
    """A ClassLabel's name in place of its number. Test sets have -1 for a label that is withheld."""
    if isinstance(value, list) and isinstance(feature, dict):
        return [named(item, feature.get("feature", feature)) for item in value]
    if isinstance(value, int) and isinstance(feature, dict) and feature.get("_type") == "ClassLabel":
        return feature["names"][value] if 0 <= value < len(feature["names"]) else None
    return value


try:
    file = pyarrow.parquet.ParquetFile(sys.stdin.buffer)
    features = json.loads((file.schema_arrow.metadata or {}).get(b"huggingface", "{}")).get("info", {}).get("features", {})
    narrow = {field.name for field in file.schema_arrow if field.type == pyarrow.float32()}  # 3.8, not 3.799999952
    for batch in file.iter_batches(256):
        for row in batch.to_pylist():
            fields = {k: float(f"{v:.7g}") if v and k in narrow else named(v, features.get(k)) for k, v in row.items()}
            print(json.dumps(fields, default=lambda value: None if isinstance(value, bytes) else str(value)))
except (OSError, ValueError, LookupError, pyarrow.ArrowException) as error:
    sys.exit(str(error))
