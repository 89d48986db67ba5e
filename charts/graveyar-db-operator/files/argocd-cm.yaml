# The health checks of Argo CD for the custom resources. Add them to Argo CD's settings:
#   kubectl patch configmap argocd-cm --namespace argocd --patch-file argocd-cm.yaml
data:
  resource.customizations.health.graveyar.dev_GraveyarCluster: |
    local status = obj.status or {}
    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end
    local ready, stalled = conditions.Ready, conditions.Stalled
    if ready == nil or status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "waiting for the operator" }
    end
    local health = "Progressing"
    if ready.status == "True" then
      health = "Healthy"
    elseif ready.reason == "Paused" then
      health = "Suspended"
    elseif stalled ~= nil and stalled.status == "True" then
      health = "Degraded"
    end
    return { status = health, message = ready.message }
  resource.customizations.health.graveyar.dev_GraveyarUser: &ready |
    local status = obj.status or {}
    local ready = (status.conditions or {})[1]
    if ready == nil or status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "waiting for the operator" }
    end
    local stalled = status.conditions[2]
    local health = "Progressing"
    if ready.status == "True" then
      health = "Healthy"
    elseif ready.reason == "NotRunning" or (stalled ~= nil and stalled.status == "True") then
      health = "Degraded"
    end
    return { status = health, message = ready.message }
  resource.customizations.health.graveyar.dev_GraveyarConsumerGroup: *ready
  resource.customizations.health.graveyar.dev_GraveyarProjection: *ready
  resource.customizations.health.graveyar.dev_GraveyarIndex: *ready
