"""The endpoint, POST /stripe/ledger. To serve it: uvicorn shop.app:app"""

import os

from fastapi import FastAPI
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from billing_inbox.transport import webhooks
from billing_inbox.verify import verify

engine = create_async_engine(os.environ["DATABASE_URL"])
app = FastAPI()
app.include_router(webhooks(async_sessionmaker(engine), verify=verify), prefix="/stripe")
