import asyncio
import os

from openai import AsyncOpenAI
from starling import AppKey, Client, run_bot

key, openai, model = AppKey.from_env(), AsyncOpenAI(), os.environ["MODEL"]
client = Client(os.environ["CHAT_URL"], lambda: key.token("helper"), ca=os.environ.get("CHAT_CA"), nearest=True)


async def answer(trigger):
    return await openai.chat.completions.create(model=model, messages=trigger.messages, stream=True)


asyncio.run(run_bot(client, answer))
