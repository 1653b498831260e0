from datetime import datetime
from decimal import Decimal

from pydantic import BaseModel, Field


class Credited(BaseModel):
    account: str
    amount: Decimal
    booked_at: datetime = Field(alias="bookedAt")
    receipt: bytes
    note: str | None = None
