"""The message that both services share. In a real project, this is a package that each service installs."""

from pydantic import BaseModel


class Credited(BaseModel):
    """An account has received a payment."""

    account: str
    cents: int
