"""Reads the folder `events` with DuckDB and pyarrow, runs the arguments as SQL, and prints JSON."""
import hashlib
import json
import sys

import duckdb
import pyarrow.dataset

PLAIN = ["position", "stream", "revision", "id", "type", "created_at", "tags", "content_type", "erased"]


def digest(row, name):
    return hashlib.sha1((row[name] or "").encode() + (row[name + "_bytes"] or b"")).hexdigest()


def comparable(row):
    return [row[name] for name in PLAIN] + [digest(row, "data"), digest(row, "metadata")]


db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
db.execute("SET TimeZone = 'UTC'; SET enable_progress_bar = false")
found = db.sql("SELECT * REPLACE (epoch_us(created_at) AS created_at) FROM 'events/*.parquet' ORDER BY position")
table = pyarrow.dataset.dataset("events").to_table()
table.validate(full=True)
assert table["created_at"].type == pyarrow.timestamp("us", "UTC")
table = table.set_column(PLAIN.index("created_at"), "created_at", table["created_at"].cast("int64"))
result = {
    "duckdb": [comparable(dict(zip(found.columns, row))) for row in found.fetchall()],
    "pyarrow": [comparable(row) for row in table.to_pylist()],
    "answers": [db.sql(query).project("COLUMNS(*)::VARCHAR").fetchall() for query in sys.argv[1:]],
}
print(json.dumps(result))
