from typing import Any

from pydantic import BaseModel


class Measured(BaseModel):
    id: str
    values: dict[str, Any]
