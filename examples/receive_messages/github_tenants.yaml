# GitHub webhooks with a URL and a secret for each tenant, such as /hooks/acme/builds.
# `property.tenant` reads that parameter of the URL. The routes require a function that returns a tenant's secrets.
inbox: github_tenants
dialects: [postgresql, sqlite]
broker: {kind: webhook, client: fastapi, worker: true}
key: {tenant: string(50), event_id: string(255)}
producer:
  preset: github
  key: {tenant: property.tenant, event_id: header.X-GitHub-Delivery}
dead_letters: true
messages:
  Push: {ref: string, tenant: {type: string, from: property.tenant}}
consumers:
  builds:
    handles: {push: Push}
    ignore: ["*"]
