"""Run the recipe of the classifier's guide with SQL Server's drivers."""

import pytest
from sqlalchemy import UniqueConstraint

from tests.product.docs.classifier_recipe import SPECS, check_recipe, loaded_recipe
from tests.support.generated import generated


@pytest.mark.parametrize("spec", SPECS)
def test_recipe_applies_each_message_once(stand_in, driver, spec):
    package = generated(SPECS[spec])
    table = package.Marker.__table__
    constraints = [key for key in table.constraints if isinstance(key, UniqueConstraint)]
    (key,) = constraints + [index for index in table.indexes if index.unique]
    database = stand_in.create_database([table])
    database.configure(key_name=key.name, key_is_constraint=bool(constraints))
    database.query("CREATE TABLE payment (receipt UNIQUE, account)")

    with loaded_recipe(package, stand_in.url(driver, database)) as recipe:
        check_recipe(recipe, package)
