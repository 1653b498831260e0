# GitHub webhooks with slow handlers. The route stores each request and responds at once.
# `python -m github_worker_inbox run builds` calls the handler, and retries it for about three days.
inbox: github_worker
dialects: [postgresql, sqlite]
api: async
producer: github
broker: {kind: webhook, client: fastapi, worker: true}
dead_letters: true
messages:
  Push: {ref: string, after: string}
consumers:
  builds:
    handles: {push: Push}
    ignore: ["*"]
