"""Turn on tests that the suite skips unless a dialect declares their feature."""

from sqlalchemy.testing import exclusions
from sqlalchemy.testing.requirements import SuiteRequirements

EVERYWHERE = """
    ctes ctes_with_update_delete date_historic datetime_historic delete_from except_ intersect json_type
    precision_numerics_many_significant_digits regexp_match savepoints table_value_constructor timestamp_microseconds
    tuple_in update_from views window_functions
"""
ONLY_POSTGRESQL = """
    array_type datetime_interval datetime_timezone fetch_first fetch_ties identity_columns infinity_floats
    percent_schema_names regexp_replace time_timezone uuid_data_type
"""


class Requirements(SuiteRequirements):
    @property
    def schemas(self):
        # There a schema is a database, whose fixed name all runs on the server would share.
        return exclusions.skip_if(["mysql", "mariadb"])

    @property
    def independent_connections(self):
        return exclusions.skip_if("sqlite")


for name in EVERYWHERE.split():
    setattr(Requirements, name, property(lambda _: exclusions.open()))
for name in ONLY_POSTGRESQL.split():
    setattr(Requirements, name, property(lambda _: exclusions.only_on("postgresql")))
